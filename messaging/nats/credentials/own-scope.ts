/** Keys with the scope `own`, with which a router can read only its own part of the model. */
import { deriveSeed } from './nkeys.js';

/**
 * The key that signs such keys. It is derived from the routers' signing key, which grants more, so that an existing
 * deployment gains the role without a new secret on its controllers.
 */
export function ownScopeSigningSeed(routerSigningSeed: string): string {
  return deriveSeed(routerSigningSeed, 'quorate own-router');
}
