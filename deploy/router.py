#!/usr/bin/env python3
"""A router for Quorate in Python, with nothing but its standard library: an example for whoever writes one in another language.

    python3 router.py --cluster production --id edge-1 --nats 127.0.0.1:4222 --data-dir /var/lib/edge-1

It follows docs/reference/router-protocol.md and saves the whole model, which it serves at once after a restart. After each
change it prints its position, the number of entities, and their hash.
`Router.configure` stands for your program: its outcome is reported to the controllers.
In production, use a NATS library: the client in this file supports neither TLS nor NKeys.
"""
import argparse, collections, decimal, hashlib, json, os, random, signal, socket, sys, time, urllib.parse, zlib

VERSIONS = {"min": 1, "max": 15}
INDEX_TYPES = ["legacy", "raft"]


class Nats:
    """One connection, and what it has received."""

    def __init__(self, address, name):
        url = urllib.parse.urlsplit(address if "://" in address else "nats://" + address)
        self.socket = socket.create_connection((url.hostname, url.port or 4222), timeout=5)
        self.received, self.bytes = collections.deque(), b""
        options = {"verbose": False, "pedantic": False, "name": name, "lang": "python", "version": "1"}
        if url.username:
            options.update(user=url.username, **{"pass": url.password or ""})
        self.send("CONNECT " + json.dumps(options))

    def send(self, line, body=None):
        self.socket.sendall(line.encode() + b"\r\n" + (b"" if body is None else body + b"\r\n"))

    def publish(self, subject, message, reply=""):
        body = json.dumps(message).encode()
        self.send(f"PUB {subject} {reply} {len(body)}", body)

    def read(self, seconds):
        """Receives for so long at most. Raises OSError where the connection has ended."""
        self.socket.settimeout(max(0.001, seconds))
        try:
            data = self.socket.recv(1 << 20)
        except TimeoutError:
            return
        if not data:
            raise OSError("the NATS server has ended the connection")
        self.bytes += data
        while b"\r\n" in self.bytes:
            line, rest = self.bytes.split(b"\r\n", 1)
            words = line.decode().split(" ")
            if words[0] == "MSG":
                size = int(words[-1])
                if len(rest) < size + 2:
                    return
                self.received.append((words[1], rest[:size]))
                rest = rest[size + 2:]
            elif words[0] == "PING":
                self.send("PONG")
            elif words[0] == "PONG":
                self.received.append(("PONG", b"{}"))
            elif words[0] == "-ERR":
                raise OSError(line.decode())
            self.bytes = rest


def relation(held, position):
    """Of a position to the one that is held: 'same-history', 'other-history' (take the whole model), 'older' or 'conflict'."""
    mine, other = held["timeline"], position["timeline"]
    if other["epoch"] != mine["epoch"]:
        return "older" if other["epoch"] < mine["epoch"] else "other-history"
    if other["id"] != mine["id"]:
        return "conflict"
    return "same-history" if held["indexType"] == position["indexType"] else "other-history"


def canonical(value):
    """JSON as RFC 8785 writes it. json.dumps differs in the order of keys and in small numbers."""
    if isinstance(value, dict):
        keys = sorted(value, key=lambda key: key.encode("utf-16-be"))
        return "{" + ",".join(f"{canonical(key)}:{canonical(value[key])}" for key in keys) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(canonical, value)) + "]"
    if isinstance(value, float):
        return format(decimal.Decimal(repr(value)), "f" if abs(value) >= 1e-6 else "e")
    return json.dumps(value, ensure_ascii=False)


def is_stream_ack(body):
    """A JetStream stream that records a request replies too, usually before the controller."""
    return {"stream", "seq"} <= json.loads(body.partition(b"\n")[0]).keys()


def save(path, value):
    write(path, json.dumps(value).encode())


def write(path, data):
    """Replaces the file atomically. Only the owner can read it, because configs may hold secrets."""
    with open(os.open(path + ".new", os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "wb") as file:
        file.write(data)
        file.flush()
        os.fsync(file.fileno())
    os.replace(path + ".new", path)


def ids_of(endpoints):
    return [each["id"] for each in (endpoints or {}).get("controllers", [])]


class Missing(Exception):
    """Blocks must be fetched first. `gaps` maps their hashes to their places below the root."""

    def __init__(self, config, root, gaps):
        self.config, self.root, self.gaps = config, root, gaps


class Contents:
    """The files and folders to which configs refer. Each block is saved under its hash."""

    def __init__(self, directory):
        self.directory, self.used = directory, set()

    def block(self, name):
        """The type and the body of a block, or None if it is missing or damaged."""
        self.used.add(name)
        try:
            with open(os.path.join(self.directory, name), "rb") as file:
                data = file.read()
        except FileNotFoundError:
            return None
        if hashlib.sha256(data).hexdigest() != name:
            return None
        return ("d", data[1:]) if data[:1] == b"d" else (chr(data[0]), json.loads(data[1:]))

    def add(self, name, packed):
        """False if the bytes are not that block."""
        try:
            data = zlib.decompressobj(-15).decompress(packed, 160 * 1024)
        except zlib.error:
            return False
        if hashlib.sha256(data).hexdigest() != name:
            return False
        os.makedirs(self.directory, exist_ok=True)
        write(os.path.join(self.directory, name), data)
        return True

    def gaps(self, name, place=()):
        block = self.block(name)
        if block is None:
            yield name, place
        elif block[0] != "d":
            children = [entry["hash"] for entry in block[1] if "hash" in entry] if block[0] == "p" else block[1]
            for number, child in enumerate(children):
                yield from self.gaps(child, (*place, number))

    def read(self, name):
        """A file as bytes, or a folder as a map from paths to entries, of which the files have `bytes`."""
        tag, body = self.block(name)
        if tag == "l":
            entries = [entry for page in body for entry in self.block(page)[1]]
            return {each["path"]: {**each, "bytes": self.read(each["hash"])} if "hash" in each else each for each in entries}
        return body if tag == "d" else b"".join(map(self.read, body))

    def expand(self, config, value):
        """Replaces the references in the data of a config."""
        if isinstance(value, list):
            return [self.expand(config, each) for each in value]
        if not isinstance(value, dict):
            return value
        root = value.get("/file", value.get("/folder"))
        if len(value) != 1 or not isinstance(root, str) or len(root) != 64 or root.strip("0123456789abcdef"):
            return {key: self.expand(config, each) for key, each in value.items()}
        gaps = dict(self.gaps(root))
        if gaps:
            raise Missing(config, root, gaps)
        return self.read(root)

    def keep_only_used(self):
        for name in os.listdir(self.directory) if os.path.isdir(self.directory) else []:
            if name not in self.used:
                os.remove(os.path.join(self.directory, name))


class Router:
    def __init__(self, options):
        self.options, self.base = options, f"quorate.{options.cluster}."
        self.own = f"{self.base}router.{options.id}."
        self.inbox = f"{self.base}inbox.router.{options.id}."
        self.incarnation = int(time.time() * 1000)
        self.held, self.model = None, {}
        self.alerts, self.told = [], {}
        self.file = os.path.join(options.data_dir, "endpoints.json")
        self.model_file = os.path.join(options.data_dir, "entities.json")
        self.session, self.failures, self.requests = None, 0, 0
        self.endpoints = self.load()
        if self.endpoints is None:
            self.alert("router.endpoints.fallback", "warning", "no good list of controllers: the configured servers are used")
        self.hello_at = self.beat_at = self.beat_sent_at = 0
        self.rejected, self.config_id, self.data = {}, None, None
        self.contents = Contents(os.path.join(options.data_dir, "blocks"))
        self.waiting, self.done = {}, None  # The offers that wait for files, and the position before them.

    # ---- the program

    def config(self, type_name):
        """The config of this type that the router refers to, or None."""
        own = self.model.get(("router", self.options.id), {"spec": {}})
        configs = [self.model.get(("config", each)) for each in own["spec"].get("configs", [])]
        return next((each for each in configs if each and each["spec"]["type"] == type_name), None)

    def configure(self, key):
        """Applies the present state of the entity (kind, id), which may be gone. An exception rejects the change."""
        config = self.config("proxy.v1")  # The type is defined in tcp-router/fleet/proxy.v1.json.
        config_id = config and config["id"]
        if key == ("config", config_id) or (key == ("router", self.options.id) and config_id != self.config_id):
            self.contents.used.clear()
            data = config and self.contents.expand(config_id, config["spec"]["data"])
            if config and data["listen"] < 1024:
                raise ValueError(f"port {data['listen']} is privileged")
            self.config_id, self.data = config_id, data
            self.contents.keep_only_used()

    def offer(self, entity, position):
        """`position` is None for the entities of the first model."""
        key = (entity["kind"], entity["id"])
        self.rejected.pop(key, None)
        self.waiting.pop(key, None)
        try:
            self.configure(key)
        except Missing as missing:
            self.waiting[key] = (entity, position, missing)
        except Exception as error:
            rejection = {"kind": key[0], "id": key[1], "version": entity["version"], "reason": str(error)[:256]}
            self.rejected[key] = {**rejection, "position": position} if position else rejection

    def applied(self):
        """Offers the rejected entities again, and returns the report."""
        for rejection in list(self.rejected.values()):
            self.offer(rejection, rejection.get("position"))
        if not self.waiting:
            self.done = self.held
        return {"position": self.done, "rejected": list(self.rejected.values())[::-1][:16], "rejectedCount": len(self.rejected)}

    # ---- the connection

    def run(self):
        self.load_model()
        while True:
            learned = [address for each in (self.endpoints or {}).get("controllers", []) for address in each["addresses"]]
            for address in random.sample(sorted({*learned, *self.options.nats}), k=len({*learned, *self.options.nats})):
                try:
                    self.nats = Nats(address, "router " + self.options.id)
                    self.serve()
                except OSError as error:
                    print("connection", address, error, flush=True)
            time.sleep(random.uniform(0.1, 0.5))

    def serve(self):
        for number, subject in enumerate(["events.entityChange.>", "endpoints", "to-router." + self.options.id]):
            self.nats.send(f"SUB {self.base}{subject} {number + 1}")
        self.nats.send(f"SUB {self.inbox}> 9")
        self.session, self.messages = None, collections.deque()
        self.nats.send("PING")  # The answer comes when the server knows the subscriptions.
        self.wait(5, "PONG")
        self.hello_at = time.monotonic() + random.uniform(0, 0.5)
        while True:
            if time.monotonic() >= self.hello_at:
                self.hello()
            if self.alerts and self.session:
                self.tell()
            if self.waiting and self.session:
                self.fetch_blocks()
            elif not self.messages:
                self.wait(0.1)
            while self.messages:
                self.take(*self.messages.popleft())

    def wait(self, seconds, subject=None):
        """Receives for so long, or until something comes on this subject. All else is kept; heartbeats go on."""
        end = time.monotonic() + seconds
        while True:
            while self.nats.received:
                found, body = self.nats.received.popleft()
                if found == subject and not is_stream_ack(body):
                    head, _, rest = body.partition(b"\n")  # Blocks follow a line of JSON.
                    return {**json.loads(head), "rest": rest}
                if not found.startswith(self.inbox) and found != "PONG":  # Others are answers that came too late.
                    self.messages.append((found, body))
            if time.monotonic() >= end or (subject is None and self.messages):
                return None
            if self.session and time.monotonic() >= self.beat_at:
                self.heartbeat()
            self.nats.read(min(end - time.monotonic(), 0.05))

    def request(self, verb, message, seconds):
        self.requests += 1
        inbox = f"{self.inbox}{self.requests}"
        self.nats.publish(self.own + verb, message, inbox)
        return self.wait(seconds, inbox)

    def pause(self, least=0.0, longest=15.0):
        """After a failure: waits that double from 0.1 s, with chance in them."""
        longest = min(longest, 0.1 * 2 ** min(self.failures, 10))
        self.failures += 1
        end = time.monotonic() + least + random.uniform(longest / 4, longest)
        while time.monotonic() < end:
            self.wait(end - time.monotonic(), "nothing")

    # ---- hello, heartbeats, alerts

    def hello(self):
        self.hello_at = float("inf")
        asked, others = (self.session or {}).get("controller"), None
        if asked not in ids_of(self.endpoints):
            asked = None
        while True:
            reply = self.request("hello" + (f".{asked}" if asked else ""), {
                "router": self.options.id, "version": "python", "protocol": VERSIONS, "indexTypes": INDEX_TYPES,
                "position": self.held, "endpoints": (self.endpoints or {}).get("position"), "incarnation": self.incarnation,
                "entities": len(self.model), "applied": self.applied(), **self.cluster_id(),
            }, 3)
            if reply and reply["ok"] and self.welcome(reply):
                self.failures = 0
                return
            error = (reply or {}).get("error", {})
            if error.get("code") == "unsupported-version" and others is None:
                others = list(error.get("details", {}).get("controllers", []))
            if others:  # While controllers are upgraded, one refuses this router and the next does not.
                asked = others.pop(0)
                continue
            if error.get("code") in ("unsupported-version", "hello-refused", "invalid-request"):
                self.session = None  # No heartbeats of a router that is refused.
                self.alert("router.hello.refused", "error", "the controllers refuse this router: " + error["message"])
                print("refused", error["message"], flush=True)
                self.tell()
                self.pause(longest=30)
            else:
                print("no controller of this cluster accepts the hello:", error.get("message", "no usable answer"), file=sys.stderr)
                self.pause(longest=5)
            asked, others = None, None

    def welcome(self, reply):
        if "endpoints" in reply and not self.take_endpoints(reply["endpoints"]):
            return False
        known = self.held or self.endpoints
        how = relation(self.held or self.endpoints["position"], reply["position"]) if known else "other-history"
        if how in ("older", "conflict"):
            return False  # Not to be believed in anything: another will answer.
        is_first = self.session is None or self.session["controller"] != reply["controller"]
        self.session = {key: reply[key] for key in ("controller", "protocolVersion", "heartbeatMs")}
        if is_first:
            self.beat_at = time.monotonic() + random.uniform(0, 0.25)
        if self.held is None or how == "other-history":
            self.take_model()
        elif reply["position"]["index"] > self.held["index"]:
            self.fetch_changes()
        return True

    def cluster_id(self):
        """Tells another cluster of the same name that this router is not its own."""
        return {"clusterId": self.endpoints["clusterId"]} if self.endpoints else {}

    def heartbeat(self, **more):
        self.beat_sent_at = time.monotonic()
        self.beat_at = self.beat_sent_at + self.session["heartbeatMs"] / 1000 * random.uniform(0.9, 1.1)
        self.nats.publish(self.own + "heartbeat", {
            "v": 1, "router": self.options.id, "incarnation": self.incarnation, "position": self.held,
            "endpoints": (self.endpoints or {}).get("position"), "controller": self.session["controller"],
            "protocolVersion": self.session["protocolVersion"], "protocolMax": VERSIONS["max"],
            "version": "python", "indexTypes": INDEX_TYPES,
            "counters": {}, "entities": len(self.model), "applied": self.applied(), **self.cluster_id(), **more,
        })

    def alert(self, code, severity, message, *details):
        if time.monotonic() < self.told.get(code, 0) + 60:
            return  # One of a kind in a minute is enough.
        self.told[code] = time.monotonic()
        self.alerts.append({
            "v": 1, "id": f"{self.incarnation:x}-{random.randrange(1 << 32):08x}", "router": self.options.id,
            "code": code, "severity": severity, "message": message[:1024], "details": list(details),
        })

    def tell(self):
        """Without an answer, an alert is sent again. One that is refused would be refused again."""
        while self.alerts and self.request("alert", self.alerts[0], 3):
            self.alerts.pop(0)

    # ---- what is received

    def take(self, subject, body):
        try:
            message = json.loads(body)
        except ValueError:
            return
        if message.get("v") != 1:
            return  # Of another version: what it tells is asked for when the next event shows the gap.
        if subject == self.base + "endpoints":
            self.take_endpoints(message)
        elif subject == f"{self.base}to-router.{self.options.id}":
            if message["what"] == "hello-again":
                if self.endpoints and message.get("lostEndpoints") == self.endpoints["position"]:
                    self.endpoints["position"]["index"] = 0
                self.hello_at = min(self.hello_at, time.monotonic() + random.uniform(0, 0.5))
            elif message["what"] == "reload" and self.session:
                self.take_model()
            elif message["what"] == "report" and self.session:
                self.wait(random.uniform(0, 0.1), "nothing")
                self.heartbeat(report={"position": self.held, "entitiesSha256": self.hash()})
        elif self.session:
            entity = message["initialState"] if message["eventType"] == "deleted" else message["finalState"]
            self.follow({**message, "type": message["eventType"], "entity": entity})

    def follow(self, change):
        position = change["position"]
        how = relation(self.held, position) if self.held else "other-history"
        if how == "conflict":
            self.alert("router.timeline.conflict", "error", "two histories claim one epoch")
        if how == "conflict" or self.reached(position):
            return
        if how == "same-history" and change["previousIndex"] <= self.held["index"]:
            self.apply(change)
            self.show()
            return
        if how == "other-history":
            self.wait(random.uniform(0, 0.25), "nothing")  # All routers ask now.
        for _ in range(8):  # The controller that answers may not have come so far yet.
            if self.held and relation(self.held, position) == "same-history":
                self.fetch_changes()
            else:
                self.take_model()
            if self.reached(position):
                return
            self.pause()

    def reached(self, position):
        how = self.held and relation(self.held, position)
        return how == "older" or (how == "same-history" and self.held["index"] >= position["index"])

    def store(self, change):
        key = (change["entity"]["kind"], change["entity"]["id"])
        if change["type"] == "deleted":
            self.model.pop(key, None)
        else:
            self.model[key] = change["entity"]

    def apply(self, change):
        self.store(change)
        self.held = change["position"]
        self.offer(change["entity"], self.held)

    def fetch_changes(self):
        while True:
            want = {"what": "changes", "after": self.held}
            reply = self.request("sync", {"v": 1, "router": self.options.id, **self.cluster_id(), "want": want}, 10)
            if reply is None or (reply["what"] == "refused" and reply["error"]["code"] != "snapshot-required"):
                self.pause(least=((reply or {}).get("error", {}).get("details") or {}).get("retryAfterMs", 0) / 1000)
                continue
            if reply["what"] != "changes" or relation(self.held, reply["position"]) != "same-history":
                return self.take_model()
            for change in reply["changes"]:
                if change["position"]["index"] <= self.held["index"]:
                    continue
                if change["previousIndex"] > self.held["index"] or change["type"] not in ("created", "updated", "deleted"):
                    return self.take_model()
                self.apply(change)
            if not reply["more"]:
                if reply["position"]["index"] > self.held["index"]:
                    self.held = reply["position"]
                self.failures = 0
                return self.show()

    def fetch_blocks(self):
        """Makes one request, so that a newer config is noticed before the next."""
        missing = next(iter(self.waiting.values()))[2]
        gaps = list(missing.gaps.items())[:256]
        reply = self.request("sync", {
            "v": 1, "router": self.options.id, **self.cluster_id(), "want": {"what": "changes", "after": self.held},
            "blocks": {"config": missing.config, "root": missing.root, "places": [place for _, place in gaps]},
        }, 10) or {}
        start, added = 0, False
        for (name, _), size in zip(gaps, reply.get("sizes", [])):
            if self.contents.add(name, reply["rest"][start:start + size]):
                del missing.gaps[name]
                added, self.failures = True, 0
            start += size
        if added and missing.gaps:
            return
        if not added:
            self.pause(least=(reply.get("error", {}).get("details") or {}).get("retryAfterMs", 0) / 1000)
        for entity, position, _ in list(self.waiting.values()):
            self.offer(entity, position)
        if not self.waiting:
            self.show()

    def take_model(self):
        controller, cursor, position, model = None, None, None, {}
        while True:
            verb = "sync" if controller is None else f"sync.{controller}"
            want = {"what": "model", "cursor": cursor, **({"from": self.held} if self.held and cursor is None else {})}
            reply = self.request(verb, {"v": 1, "router": self.options.id, **self.cluster_id(), "want": want}, 10)
            if reply is not None and reply.get("error", {}).get("code") == "timeline-conflict":
                return  # Another cluster has answered.
            if reply is not None and reply["what"] == "difference" and reply["from"] == self.held:
                return self.take_difference(reply)
            is_page = reply is not None and reply["what"] == "model"
            if is_page and position is None and self.held:
                how = relation(self.held, reply["position"])
                is_page = how == "other-history" or (how == "same-history" and reply["position"]["index"] >= self.held["index"])
            if not is_page or position not in (None, reply["position"]):
                controller, cursor, position, model = None, None, None, {}  # Begin anew, with any controller.
                self.pause(least=((reply or {}).get("error", {}).get("details") or {}).get("retryAfterMs", 0) / 1000)
                continue
            controller, cursor, position = reply["controller"], reply["cursor"], reply["position"]
            model.update({(entity["kind"], entity["id"]): entity for entity in reply["entities"]})
            if cursor is None:
                before, is_first = self.model, self.held is None
                self.held, self.model, self.failures = position, model, 0
                for key, entity in {**before, **model}.items():
                    if before.get(key) != model.get(key):
                        self.offer(entity, None if is_first else position)
                self.beat_at = min(self.beat_at, time.monotonic() + random.uniform(0, 0.25))  # Controllers wait for this.
                return self.show()

    def take_difference(self, reply):
        """A migration or restore began a new timeline exactly at the position that is held."""
        for change in reply["changes"]:
            self.store(change)
        self.held, self.failures = reply["position"], 0
        for change in reply["changes"]:  # Only now, because the program must not see a mixture of two timelines.
            self.offer(change["entity"], self.held)
        self.beat_at = min(self.beat_at, time.monotonic() + random.uniform(0, 0.25))
        print("continued with", len(reply["changes"]), "changes", flush=True)
        self.show()
        self.fetch_changes()

    # ---- the list of controllers

    def take_endpoints(self, new):
        """False: it is of a stranger, and so is whoever gave it."""
        rule = self.refusal(new)
        if rule:
            self.alert("router.endpoints.refused", "warning", "a list of controllers was refused", rule)
            return rule not in ("other-cluster", "timeline-conflict", "lower-epoch")
        if self.held and relation(self.held, new["position"]) == "other-history":
            self.hello_at = min(self.hello_at, time.monotonic() + random.uniform(0, 0.5))  # The model has a new history too.
        if self.session and self.session["controller"] not in ids_of(new):
            self.hello_at = min(self.hello_at, time.monotonic() + random.uniform(0, 0.5))  # To another: it is no member now.
        if new != self.endpoints:
            self.endpoints = new
            save(self.file, new)
        return True

    def refusal(self, new):
        held = self.endpoints
        try:
            if new["v"] != 1:
                return "unsupported-version"
            is_adopted = held and held["clusterId"] in new.get("succeeds", [])
            is_successor = is_adopted and new["position"]["timeline"]["epoch"] > held["position"]["timeline"]["epoch"]
            if new["cluster"] != self.options.cluster or (held and new["clusterId"] != held["clusterId"] and not is_successor):
                return "other-cluster"
            ids = ids_of(new)
            if not ids:
                return "empty"
            if not all(each["addresses"] for each in new["controllers"]):
                return "no-address"
            if len(set(ids)) < len(ids):
                return "duplicate"
            how = relation(held["position"], new["position"]) if held else "other-history"
            if how in ("older", "conflict"):
                return "lower-epoch" if how == "older" else "timeline-conflict"
            return "older" if how == "same-history" and new["position"]["index"] < held["position"]["index"] else None
        except (KeyError, TypeError):
            return "undecodable"

    def load(self):
        self.endpoints = None
        try:
            with open(self.file, encoding="utf-8") as file:
                found = json.load(file)
            return None if self.refusal(found) else found
        except (OSError, ValueError):
            return None

    # ---- what it holds

    def load_model(self):
        """Gives the saved model to the program before connecting, because the controllers may be away."""
        if self.endpoints is None:
            return  # Only the list says which cluster the model belongs to.
        try:
            with open(self.model_file, encoding="utf-8") as file:
                saved = json.load(file)
            self.held, self.model = saved["position"], {(each["kind"], each["id"]): each for each in saved["entities"]}
        except (OSError, ValueError, KeyError, TypeError) as error:
            print("no saved model:", error, file=sys.stderr)
            return
        for entity in self.model.values():
            self.offer(entity, None)
        self.show()

    def hash(self):
        sha256 = hashlib.sha256()
        for (kind, name), entity in sorted(self.model.items()):
            sha256.update(f"entity/{kind}/{name}\n{canonical(entity)}\n".encode())
        return sha256.hexdigest()

    def show(self):
        """Saves and prints the state after a change, and reports it soon, but at most once a second."""
        try:
            save(self.model_file, {"position": self.held, "entities": list(self.model.values())})
        except OSError as error:
            print("the model is not saved:", error, file=sys.stderr)
        self.beat_at = min(self.beat_at, max(time.monotonic() + random.uniform(0, 0.05), self.beat_sent_at + 1))
        print("model", self.held["timeline"]["epoch"], self.held["index"], len(self.model), self.hash(), flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--cluster", required=True)
    parser.add_argument("--id", required=True)
    parser.add_argument("--nats", action="append", required=True, help="host:port; may be given several times")
    parser.add_argument("--data-dir", required=True)
    options = parser.parse_args()
    os.makedirs(options.data_dir, exist_ok=True)
    router = Router(options)

    def stop(*_):
        if router.session:
            router.heartbeat(leaving=True)
        os._exit(0)

    signal.signal(signal.SIGTERM, stop)
    router.run()


if __name__ == "__main__":
    main()
