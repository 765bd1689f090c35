// Decides whether a build of Node can go into an archive. It reads the program's file, because a Node for another
// architecture does not run here.
import { readFileSync } from 'node:fs';

const architectures = { 62: 'x64', 183: 'arm64' };
const dynamicSection = 6;
const neededTag = 1n;

/** What the deployment guide requires of a host: glibc, libatomic, and libstdc++ with its libgcc. */
const listedLibraries = /^(ld-linux-[\w-]+|lib(c|m|dl|rt|pthread|atomic|stdc\+\+|gcc_s))\.so\.\d+$/;
/** The newest versions of symbols in RHEL 9, which is the oldest system that the guide lists. */
const symbolVersionsMax = { GLIBC_2: 34, 'GLIBCXX_3.4': 29 };

/**
 * The names of the needed libraries, and all names of the dynamic linker's table, in a 64-bit ELF file. See elf(5).
 * @throws if the file has another form, or is cut off
 */
function linkingOf(bytes) {
  const long = (at) => Number(bytes.readBigUInt64LE(at));
  const sections = Array.from({ length: bytes.readUInt16LE(0x3c) }, (_, index) => {
    const at = long(0x28) + index * 64;
    const contents = bytes.subarray(long(at + 24), long(at + 24) + long(at + 32));
    return { type: bytes.readUInt32LE(at + 4), link: bytes.readUInt32LE(at + 40), contents };
  });
  const { contents, link } = sections.find(({ type }) => type === dynamicSection);
  const names = sections[link].contents.toString('latin1');
  const libraries = [];
  for (let at = 0; at < contents.length; at += 16)
    if (contents.readBigInt64LE(at) === neededTag) {
      const start = Number(contents.readBigUInt64LE(at + 8));
      libraries.push(names.slice(start, names.indexOf('\0', start)));
    }
  return { libraries, names: names.split('\0') };
}

function isTooNew(name) {
  const [, family, number] = /^(GLIBC_2|GLIBCXX_3\.4)\.(\d+)/.exec(name) ?? [];
  return Number(number) > symbolVersionsMax[family];
}

/** Returns `{ architecture, version }`, or `{ problem }` with the end of a sentence that begins with the file's name. */
export function inspectNode(file) {
  let bytes;
  let linking;
  try {
    bytes = readFileSync(file);
    linking = linkingOf(bytes);
  } catch (error) {
    return { problem: error.syscall ? `cannot be read (${error.code})` : 'is not a whole program for Linux' };
  }
  const architecture = architectures[bytes.readUInt16LE(0x12)];
  if (architecture === undefined) return { problem: 'is neither for x64 nor for arm64' };
  const unlisted = [
    ...linking.libraries.filter((name) => !listedLibraries.test(name)),
    ...linking.names.filter(isTooNew),
  ];
  if (unlisted.length > 0) return { problem: `needs shared libraries that a host may lack (${unlisted.join(', ')})` };
  // The name under which Node's inspector presents itself.
  const version = /node\.js\/v(\d+\.\d+\.\d+)/.exec(bytes.toString('latin1'))?.[1];
  if (version === undefined) return { problem: 'is not Node' };
  if (Number.parseInt(version, 10) < 26) return { problem: `is Node ${version}, but Quorate needs 26 or later` };
  return { architecture, version };
}
