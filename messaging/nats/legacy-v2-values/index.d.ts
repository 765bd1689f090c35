// This file is not generated. It gives the exports the types of `nats-2`, so that programs written for release 0.1.0
// compile, while index.js provides the values without loading that library.
export { Events as NatsEvents, headers as natsHeaders } from 'nats-2';
