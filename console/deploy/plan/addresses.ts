/** Finds out which machine the address of a host leads to. */

import { lookup } from 'node:dns/promises';
import { fail, warn } from '../../../messaging/rules/operations/finding.js';
import { shellOption } from '../../../messaging/util/shell-word.js';
import { inOrder } from '../../../messaging/util/words.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import type { PlannedHost } from '../../auth/folder/plan-file.js';

export type IpAddresses = readonly string[] | 'unknown';

export const ipAddressesOf = (name: string): Promise<IpAddresses> =>
  lookup(name, { all: true }).then(
    (all) => all.map(({ address }) => address),
    () => 'unknown',
  );

type Resolved = Pick<PlannedHost, 'id' | 'address'> & { readonly ips: IpAddresses };

/** Checks that a new host is not another name of a planned one. This function is pure. */
export function aliasFindings(added: Resolved, others: readonly Resolved[]): readonly Finding[] {
  const own = added.ips === 'unknown' ? [] : added.ips;
  const twin = others.find(({ ips }) => ips !== 'unknown' && ips.some((each) => own.includes(each)));
  if (twin !== undefined) {
    const remedy = `If that machine was reinstalled, give ${shellOption('replaces', twin.id)}.`;
    return [fail('address', `${added.address} is another name of ${twin.address}, the host of ${twin.id}`, remedy)];
  }
  const unknown = [added, ...others].flatMap(({ address, ips }) => (ips === 'unknown' ? address : []));
  const sentence = `could not check whether ${added.address} is another name of a planned host: this machine cannot resolve ${inOrder(unknown)}`;
  return unknown.length === 0
    ? []
    : [warn('address', sentence, 'The installation refuses a host that has another controller.')];
}
