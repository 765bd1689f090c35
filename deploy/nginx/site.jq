"# Written by Quorate. Changes to this file are overwritten.
server {
  listen 8080;
  server_name \(.serverName // "_");
  add_header X-Revision '\($ENV.QUORATE_REVISION)';
  location / {
    proxy_pass http://\(.upstream);
  }
}"
