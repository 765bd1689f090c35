// CommonJS, because only `require` loads a module on demand and synchronously, in a way that bundlers follow.
exports.natsHeaders = (code, description) => require('nats-2').headers(code, description);
