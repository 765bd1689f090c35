/** What a folder costs an agent. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { costOf, cpuMsWithChildren } from '../costs.js';
import { configLine, routerLine, type Scene, textOf, typeLine } from './scene.js';

const median = (values: readonly number[]) => values.toSorted((one, other) => one - other)[values.length >> 1] ?? 0;
/** The kernel cancels the writes of a file that is deleted before they reach the disk, such as the copies for a check. */
function diskBytes(pid: number) {
  const count = (name: string) =>
    Number(new RegExp(`^${name}: (\\d+)`, 'm').exec(readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1]);
  return { all: count('write_bytes'), lasting: count('write_bytes') - count('cancelled_write_bytes') };
}

export async function measureIdle({ cwd, write, quorate, startAgent }: Scene, files: number, seconds: number) {
  for (let file = 0; file < files; file += 1) write(`idle/conf.d/${file}.conf`, textOf(file));
  const configs = [configLine('file', '!file conf.d/0.conf'), configLine('folder', '!folder conf.d')];
  write('idle/all.yaml', [typeLine, ...configs, routerLine('file', 'file'), routerLine('folder', 'folder')].join('\n'));
  await quorate('apply -f idle');
  const agents = await Promise.all(['file', 'folder'].map((id) => startAgent(id, { [id]: path.join(cwd, `${id}.d`) })));
  await sleep(15_000);
  const from = agents.map(({ pid }) => costOf(pid).cpuMs);
  await sleep(seconds * 1_000);
  const [ofFile, ofFolder] = agents.map(({ pid }, at) => Math.round(costOf(pid).cpuMs - (from[at] ?? 0)));
  console.log(`an idle agent in ${seconds} s: ${ofFile} ms with one file, ${ofFolder} ms with ${files} files`);
  for (const agent of agents) await agent.stop();
}

/** @param counts how many of the files change at a time */
export async function measureChanges(scene: Scene, files: number, counts: readonly number[]): Promise<void> {
  const { cwd, write, quorate, startAgent } = scene;
  const id = `of-${files}`;
  const writeFiles = (count: number, version: number): void => {
    for (let file = 0; file < count; file += 1) write(`${id}/conf.d/${file}.conf`, `${textOf(file)} ${version}`);
  };
  write(`${id}/all.yaml`, [typeLine, configLine(id, '!folder conf.d'), routerLine(id, id)].join('\n'));
  writeFiles(files, 0);
  await quorate(`apply -f ${id}`);
  const agent = await startAgent(id, { folder: path.join(cwd, `${id}.d`), check: 'true' });
  await sleep(5_000);
  let version = 0;
  for (const count of counts) {
    const [cpuMs, all, lasting]: [number[], number[], number[]] = [[], [], []];
    while (cpuMs.length < 5) {
      const before = { cpuMs: cpuMsWithChildren(agent.pid), ...diskBytes(agent.pid) };
      writeFiles(count, ++version);
      await quorate(`apply -f ${id} --wait`);
      // The end of the probation is part of the cost.
      await sleep(3_000);
      cpuMs.push(cpuMsWithChildren(agent.pid) - before.cpuMs);
      all.push(diskBytes(agent.pid).all - before.all);
      lasting.push(diskBytes(agent.pid).lasting - before.lasting);
    }
    const written = `${Math.round(median(all) / 1_000)} KB written, of which ${Math.round(median(lasting) / 1_000)} KB reach its disk`;
    console.log(
      `${count} changed of ${files} files: ${median(cpuMs)} ms of CPU time for the agent and its commands, ${written}`,
    );
  }
  await agent.stop();
}
