/** Prints the contents of `screens.txt`. The simulator replaces Node's timers, so it needs a process of its own. */
import { recordScreens } from './screens.js';

process.stdout.write(await recordScreens());
