// Prints the greeting of the NATS server at each address, or why there is none.
const [port, tlsFirst, ...hosts] = process.argv.slice(1);
const greet = (host) =>
  new Promise((resolve) => {
    const socket = require(tlsFirst ? 'node:tls' : 'node:net').connect({ host, port, rejectUnauthorized: false });
    let text = '';
    socket.on('data', (chunk) => {
      text += chunk;
      const line = /^INFO (.*)\r\n/.exec(text)?.[1];
      // On a copied disk, /etc/hosts may lead the old name to the new machine.
      const isOwn = socket.remoteAddress === socket.localAddress || socket.remoteAddress.startsWith('127.');
      if (line) resolve(isOwn ? 'own' : JSON.parse(line));
    });
    socket.on('error', (error) => resolve(error.code));
    setTimeout(resolve, require('node:net').isIP(host) ? 4000 : 16000, 'ETIMEDOUT');
    socket.on('lookup', () => setTimeout(resolve, 4000, 'ETIMEDOUT'));
  });
void Promise.all(hosts.map(greet))
  .then((all) => console.log('\nquorate-host', JSON.stringify(all)))
  .then(process.exit);
