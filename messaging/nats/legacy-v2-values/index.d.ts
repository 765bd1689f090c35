// Written by hand: the types are those of the library, so that programs compile as before, but the values do not load it.
export { Events as NatsEvents, headers as natsHeaders } from 'nats-2';
