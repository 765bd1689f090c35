/**
 * Counts the bytes that arrive on a connection. The library counts only complete messages, and one message can take
 * minutes on a slow link. This reads the library's socket, which is not a public interface, so a test checks it.
 */
import type { NatsConnection } from 'nats';

interface Socket {
  readonly bytesRead?: number;
  /** The socket below a WebSocket. */
  readonly _socket?: Socket | null;
  /** The socket below TLS, which also counts an incomplete record. */
  readonly _parent?: Socket | null;
  /** If TLS has opened the connection itself, only this handle has that parent. */
  readonly _handle?: Socket | null;
}

/** Less than this may be a ping or a notice of the server. */
const packetBytes = 1_024;

/** Returns a function that says whether a packet's worth of bytes has arrived since it last said so. */
export function arrivalsOn(connection: NatsConnection): () => boolean {
  const { protocol } = connection as { protocol?: { transport?: { socket?: Socket } } };
  let counted = bytesOf(protocol?.transport?.socket);
  return () => {
    const bytes = bytesOf(protocol?.transport?.socket);
    if (bytes - counted < packetBytes) return false;
    counted = bytes;
    return true;
  };
}

function bytesOf(socket: Socket | null | undefined): number {
  return socket == null
    ? 0
    : Math.max(socket.bytesRead ?? 0, bytesOf(socket._socket ?? socket._parent ?? socket._handle));
}
