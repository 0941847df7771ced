/** A copy of the WebSocket example of 0.11.0 implements the whole contract, and speaks a protocol of its own. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { cpSync } from "node:fs"
import { join } from "node:path"
import { busyMachine } from "../fixtures/busyMachine.ts"
import { freePorts } from "../fixtures/freePorts.ts"
import { programOf } from "../fixtures/programs.ts"
import { temporaryDirectory } from "../fixtures/temporaryDirectory.ts"
import { results, unpack } from "../released/Release.ts"
import * as Application from "../stacks/Application.ts"

const released = join(unpack("1032cb5"), "examples/websocket")

// Outside the folder of the release, the source imports the current packages.
const copy = join(results, "websocketExample")
cpSync(released, copy, { recursive: true })

/** Starts three nodes on the data in `directory`, counts a visit at each, and stops them. Returns the totals. */
const visitEach = Effect.fnUntraced(function*(program: string, directory: string, ports: ReadonlyArray<number>) {
  const nodes = yield* Effect.forEach(ports, (port, index) =>
    Effect.map(
      Application.start(directory, ["node", program], {
        RAFT_ID: `n${index + 1}`,
        RAFT_MEMBERS: ports.map((each, index) => `n${index + 1}=127.0.0.1:${each}`).join(),
        RAFT_ELECTION_TIMEOUT: `${busyMachine.electionTimeout} ms`,
        RAFT_SHUTDOWN_TIMEOUT: "200 ms",
        APP_PORT: `${port}`,
        APP_SECRET: "what every node knows"
      }),
      (node) => ({ ...node, port })
    ))
  const totals = yield* Effect.forEach(
    nodes,
    ({ eventually, port }) =>
      eventually("the node counts a visit", async () => {
        const response = await fetch(`http://127.0.0.1:${port}/visits`, { method: "POST" })
        assert.strictEqual(response.status, 200)
        return Number(await response.text())
      })
  )
  assert.deepStrictEqual(yield* Effect.forEach(nodes, ({ terminate }) => terminate, { concurrency: 3 }), [0, 0, 0])
  return totals
}, Effect.scoped)

it.live("a copy of the released example runs on the current packages, and the current example opens its data", () =>
  Effect.gen(function*() {
    const [directory, ports] = [yield* temporaryDirectory, yield* freePorts(3)]
    assert.deepStrictEqual(yield* visitEach(join(released, "node.ts"), directory, ports), [1, 2, 3])
    assert.deepStrictEqual(yield* visitEach(join(copy, "node.ts"), directory, ports), [4, 5, 6])
    assert.deepStrictEqual(yield* visitEach(programOf("websocketNode"), directory, ports), [7, 8, 9])
  }))
