/** The router behind the shaped link. It prints its phases, and the reason for each call of its handler. */
import { connectRouter } from '../../../messaging/index.js';

const router = await connectRouter(JSON.parse(process.argv[2] ?? ''));
router.on('phase', (phase) => console.log(phase));
router.onConfig('t0', { apply: (_data, { reason }) => console.log(reason) });
