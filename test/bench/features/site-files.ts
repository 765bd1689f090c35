/** Draws the files of a fleet from a seed. Everything in them grows with the number of sites. */
import { fleetRouterId } from '../../support/fleet.js';
import type { Random } from '../../support/random.js';

const regions = ['north', 'south', 'east', 'west'] as const;

export function drawnText(random: Random, lines: number): string {
  const line = (): string =>
    `${random.pick(['allow', 'deny'])} 10.${random.between(0, 255)}.${random.between(0, 255)}.0/24;\n`;
  return Array.from({ length: lines }, line).join('');
}

/** One config for each site, a folder and a text that all share, and a service, an identity and a policy for each site. */
export function drawnFleet(random: Random, sites: number): Record<string, string> {
  const ids = Array.from({ length: sites }, (_, at) => fleetRouterId(at));
  const document = (kind: string, name: string, spec: object, more: object = {}): string =>
    `- ${JSON.stringify({ kind, name, ...more, spec })}\n`;
  const ofSite = (id: string): readonly string[] => [
    document('router', id, { configs: [id] }, { tags: { region: random.pick(regions) } }),
    document('config', id, { type: 'site.v1', data: { text: drawnText(random, random.between(5, 80)) } }),
    document('service', id, {}),
    document('identity', id, { type: 'device' }),
    document('policy', id, {
      type: 'Dial',
      identityRoles: [`@${id}`],
      serviceRoles: [`@${id}`],
      routerRoles: [`@${id}`],
    }),
  ];
  const folder = Array.from({ length: sites }, (_, at) => [
    `conf.d/${at % 10}/${at}.conf`,
    drawnText(random, random.between(5, 80)),
  ]);
  return {
    'types.yaml': ['site.v1', 'shared.v1', 'web.v1']
      .map((name) => document('configType', name, { schema: {} }))
      .join(''),
    'sites.yaml': ids.flatMap(ofSite).join(''),
    'shared.yaml':
      '- { kind: config, name: shared, routers: region, spec: { type: shared.v1, data: { text: !file shared.conf } } }\n',
    'shared.conf': drawnText(random, 40),
    'agent.yaml': [
      '- { kind: config, name: web, spec: { type: web.v1, data: { files: !folder conf.d } } }\n',
      document('router', 'agent', { configs: ['web'] }),
    ].join(''),
    ...Object.fromEntries(folder),
  };
}
