/**
 * The NATS servers that a router keeps trying, also after a restart: the configured ones, those of the last good list,
 * and the last one on which it had contact.
 */
import { isIP } from 'node:net';
import { join } from 'node:path';
import { hostOf, sortOutAddresses } from '../../../nats/address.js';
import { skippedInWords } from '../../../nats/advertised.js';
import { withoutUserInfo } from '../../../nats/credentials/security.js';
import type { EndpointList } from '../../../wire/schemas/router.js';
import type { NewAlarm } from '../alerts.js';
import { serverListsOf } from '../connection/servers.js';
import { endpointFileName, writeEndpointFile } from '../disk/endpoint-file.js';
import { writeLastServer } from '../disk/last-server.js';
import { NewestWriter } from '../disk/newest-writer.js';
import type { RouterOptions } from '../options.js';

export class KnownServers {
  readonly #options: RouterOptions;
  readonly #listWriter: NewestWriter<EndpointList>;
  readonly #lastWriter: NewestWriter<string>;
  #last: string | undefined;

  constructor(options: RouterOptions, last: string | undefined, onUnsaved: (error: unknown) => void) {
    const { dataDirectory, cluster } = options;
    this.#options = options;
    this.#last = last;
    this.#listWriter = new NewestWriter(
      (list) => writeEndpointFile(join(dataDirectory, endpointFileName), list),
      onUnsaved,
    );
    this.#lastWriter = new NewestWriter((server) => writeLastServer(dataDirectory, cluster, server), onUnsaved);
  }

  toTry(list: EndpointList | null, random: () => number): readonly (readonly string[])[] {
    const { servers: configured, credentials } = this.#options;
    return serverListsOf(
      { configured, hasTlsSettings: credentials?.tls !== undefined, list, last: this.#last },
      random,
    );
  }

  /**
   * NATS announces servers by IP address, and the client library checks their certificates against the name that it has
   * dialled. A new connection to such a last server must accept the configured names too.
   */
  tlsNamesOf(host: string): readonly string[] {
    const isLast = isIP(host) !== 0 && host === hostOf(this.#last ?? '');
    return isLast ? sortOutAddresses(this.#options.servers).usable.map(hostOf) : [];
  }

  /** An alarm if a configured address is unusable. */
  alarms(): readonly NewAlarm[] {
    const skipped = sortOutAddresses(this.#options.servers).skipped.map((each) => String(withoutUserInfo(each)));
    if (skipped.length === 0) return [];
    const message = `the configured ${skippedInWords(skipped)} cannot be dialled`;
    return [
      { code: 'router.endpoints.skipped', kind: 'configured', severity: 'warning', message, details: ['bad-address'] },
    ];
  }

  saveList(list: EndpointList): void {
    this.#listWriter.write(list);
  }

  hadContact(server: string | undefined): void {
    if (server === undefined || server === this.#last) return;
    this.#last = server;
    this.#lastWriter.write(server);
  }

  async idle(): Promise<void> {
    await Promise.all([this.#listWriter.idle(), this.#lastWriter.idle()]);
  }
}
