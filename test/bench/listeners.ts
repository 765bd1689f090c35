/**
 * Opens thousands of bare sockets that subscribe like routers, and only record when a message arrives. The arguments
 * are URL SUBJECT FIRST COUNT. Each socket also subscribes to `to.NUMBER`. Whenever all sockets have received a
 * message, the arrival times are sent to the parent process. The first such report is for the answer to a ping.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { machineMs } from '../support/fleet.js';

const [url = '', subject, first, count] = process.argv.slice(2);
const { hostname: host, port } = new URL(url);
const buffer = Buffer.alloc(64 << 10);
const arrivals: number[] = [];

process.on('disconnect', () => process.exit());
for (let number = Number(first); number < Number(first) + Number(count); number += 1) {
  const callback = (bytes: number): boolean => {
    const text = buffer.toString('latin1', 0, bytes);
    if (text.includes('PING\r\n')) socket.write('PONG\r\n');
    if (/^(MSG |PONG)/m.test(text) && arrivals.push(machineMs()) === Number(count)) process.send?.(arrivals.splice(0));
    return true;
  };
  const socket = connect({ host, port: Number(port), onread: { buffer, callback } });
  await once(socket, 'connect');
  socket.write(`CONNECT {"verbose":false}\r\nSUB ${subject} 1\r\nSUB to.${number} 2\r\nPING\r\n`);
}
