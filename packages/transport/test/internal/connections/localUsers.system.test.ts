/** Tests whom a node without credentials talks to over loopback. */
import { encodeHello, protocols } from "@effect-raft/transport/Handshake"
import * as TcpTransport from "@effect-raft/transport/TcpTransport"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Redacted } from "effect"
import * as Child from "../../../../../test/fixtures/Child.ts"
import { judge } from "../../../src/internal/connections/localUsers.ts"
import { freePort } from "../../freePort.ts"
import { quiet, startNodeM } from "../../loneNode.ts"

it.each(
  [
    [1000, 1000, undefined, undefined],
    [0, 1000, undefined, undefined],
    [65_534, 65_534, undefined, undefined],
    [1001, 1000, undefined, "Refusal"],
    [1000, 0, undefined, "Refusal"],
    [65_534, 65_534, 65_534, "Refusal"],
    ["unknown", 0, undefined, "Refusal"],
    ["closed", 0, undefined, "Lost"]
  ] as const
)("judges the owner %s for a node of user %s, with %s for unmapped users", (owner, own, unmapped, expected) => {
  const ending = judge(owner, own, unmapped)
  assert.strictEqual(ending?._tag, expected)
  if (expected === "Refusal") assert.include(ending?.detail, "RAFT_TCP_SECRET")
})

const nobody = 65_534

/** Runs a script that drops its privileges, with `net` in scope. */
const asNobody = Effect.fnUntraced(function*(script: string) {
  const source = `const net = require("node:net"); process.setuid(${nobody}); ${script}`
  return yield* Child.start(process.execPath, ["-e", source])
})

const hello = encodeHello({
  cluster: "test",
  node: "a",
  expected: "m",
  incarnation: 1,
  session: 1,
  attributes: {},
  protocols,
  nonce: new Uint8Array(16),
  hasSecret: false,
  canProve: false
}).toString("hex")

const greet = `(socket) => socket.on("error", () => {}).on("data", (bytes) => console.log(bytes.toString()))
  .write(Buffer.from("${hello}", "hex"))`

const secret = Redacted.make("sixteen bytes or more")

describe.runIf(process.platform === "linux" && process.geteuid?.() === 0)("another user", () => {
  it.live.each([
    { options: {}, isAdmitted: false },
    { options: { secret, isSecretOptional: true }, isAdmitted: false },
    { options: { allowsInsecure: true }, isAdmitted: true }
  ])("dials a node with $options", ({ isAdmitted, options }) =>
    Effect.gen(function*() {
      const m = yield* startNodeM(options)
      const child = yield* asNobody(`(${greet})(net.connect(${m.port}, "127.0.0.1"))`)
      yield* child.awaitOutput(isAdmitted ? /raft/ : /user 65534.*RAFT_TCP_SECRET/)

      assert.lengthOf(yield* m.peers, isAdmitted ? 1 : 0)
    }).pipe(quiet))

  it.live("is refused at a member's address, but serves a client there", () =>
    Effect.gen(function*() {
      const port = yield* freePort
      const address = `127.0.0.1:${port}`
      const child = yield* asNobody(`net.createServer(${greet}).listen(${port}, "127.0.0.1", () => console.log("up"))`)
      yield* child.awaitOutput(/^up$/m)
      const m = yield* startNodeM()
      yield* m.setMembers([{ id: "a", address }])
      yield* child.awaitOutput(/RAFT_TCP_SECRET/)
      assert.isEmpty(yield* m.peers)

      const self = { cluster: "test", node: "m", incarnation: 1, attributes: {}, isClient: true }
      const client = yield* (yield* TcpTransport.make({})).join(self, () => {})
      assert.strictEqual(yield* client.dial!({ address }), "a")
    }).pipe(quiet))
})
