import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Membership } from "effect-raft/engine"
import type { Notes } from "effect-raft/Transport"
import type { Attempt } from "../../../src/internal/remote/client/failover.ts"
import { Remote } from "../../../src/internal/remote/operator/operatorClient.ts"
import * as OperatorHandlers from "../../../src/internal/remote/operatorHandlers.ts"
import * as Functions from "../../../src/internal/remote/protocol/operatorApi.ts"
import { decode, decodeWithAttachment, encode } from "../../../src/internal/remote/protocol/requestFraming.ts"

/** An operator connected to a stub node that records the arguments of each call. */
const make = Effect.fnUntraced(function*(allowsChanges: boolean, rewrite = (request: string) => request) {
  const calls: Array<unknown> = []
  const note = <A>(name: string, result: A) => (...args: ReadonlyArray<unknown>) =>
    Effect.sync(() => {
      calls.push([name, ...args])
      return result
    })
  const log = { snapshot: 0, first: 1, commit: 1, last: 1 }
  const last = { term: 1, index: 1 }
  const snapshot = { ...last, membership: Membership.none, size: 1, checksum: 0 }
  const functions: OperatorHandlers.NodeFunctions = {
    status: Effect.never,
    lastAcknowledgeable: () => 0,
    peers: note("peers", [])(),
    explain: note("explain", { state: "", log, reasons: [], members: [] }),
    summary: note("summary", { id: "n1", term: 1, last, commit: 1, membership: Membership.none })(),
    changeMembership: note("changeMembership", 2),
    finalize: note("finalize", 2),
    leaders: note("leaders", [])(),
    history: note("history", [])(),
    particulars: note("particulars", { settings: { id: "n1" }, metrics: { term: 1 } })(),
    backedUp: note("backedUp", undefined),
    recordCall: note("recordCall", undefined),
    callServer: () => undefined,
    transfer: note("transfer", "n2"),
    snapshot: note("snapshot", 3)(),
    readSnapshot: note("readSnapshot", { snapshot, bytes: Uint8Array.of(7) }),
    force: note("force", 4),
    skipEntry: note("skipEntry", undefined),
    clearAlarms: note("clearAlarms", [])
  }
  let [deliver, respond]: Array<Parameters<Notes["listen"]>[0]> = []
  const own: Notes = {
    send: (_, note) => respond?.(note, "n1", false) === undefined,
    listen: (receive) => void (deliver = receive)
  }
  yield* OperatorHandlers.serve(own, functions, allowsChanges)
  const attachments: Array<Uint8Array> = []
  const endpoints = {
    request: (_: string, request: string, { onAttachment }: Attempt) =>
      Effect.callback<string>((resume) => {
        respond = (note) => {
          const response = decode(note) ?? decodeWithAttachment(note)
          if (response?.length === 3) {
            attachments.push(response[2])
            onAttachment?.(response[2])
          }
          resume(Effect.succeed(response?.[1] ?? ""))
        }
        deliver?.(encode(1, rewrite(request)), "operator", true, true)
      })
  }
  return { attachments, calls, remote: new Remote("n1", { endpoints, timeout: 1000 }) }
})

it.effect("an operator calls each node function with all of its arguments", () =>
  Effect.gen(function*() {
    const { calls, remote } = yield* make(true)
    const change = { _tag: "Remove", id: "n3" } as const
    const options = { expected: 7, ignoresHealth: true }
    const plan = { last: { term: 1, index: 1 }, membership: Membership.none, term: 5 }
    yield* remote.ask(Functions.peers, {})
    yield* remote.ask(Functions.explain, { index: 9 })
    yield* remote.ask(Functions.summary, {})
    yield* remote.ask(Functions.leaders, {})
    yield* remote.ask(Functions.history, {})
    assert.deepStrictEqual((yield* remote.ask(Functions.particulars, {})).metrics, { term: 1 })
    assert.deepStrictEqual(
      (yield* remote.ask(Functions.readSnapshot, { offset: 5, length: 6 })).bytes,
      Uint8Array.of(7)
    )
    assert.strictEqual(yield* remote.run(Functions.changeMembership, { change, ...options }), 2)
    assert.strictEqual(yield* remote.run(Functions.transfer, { to: "n2", by: `${"x".repeat(98)}\ny\nz` }), "n2")
    yield* remote.run(Functions.transfer, { to: "n2" })
    assert.strictEqual(yield* remote.run(Functions.snapshot, {}), 3)
    assert.strictEqual(yield* remote.run(Functions.forceMembership, plan), 4)
    yield* remote.run(Functions.clearAlarms, { kind: "disk", by: "ann" })
    yield* remote.run(Functions.backedUp, { index: 5, size: 6 })
    assert.deepStrictEqual(calls, [
      ["peers"],
      ["explain", 9],
      ["summary"],
      ["leaders"],
      ["history"],
      ["particulars"],
      ["readSnapshot", { offset: 5, length: 6 }],
      ["changeMembership", change, options, "an operator"],
      // The name is logged, so it is limited to one line of bounded length.
      ["transfer", "n2", `${"x".repeat(98)}\ufffdy`],
      ["transfer", "n2", "an operator"],
      ["snapshot"],
      ["force", plan, "an operator"],
      ["clearAlarms", "disk", "ann"],
      ["backedUp", { index: 5, size: 6 }, "an operator"]
    ])
  }))

it.effect("a read-only operator cannot download snapshots either", () =>
  Effect.gen(function*() {
    const { calls, remote } = yield* make(false)
    yield* remote.ask(Functions.peers, {})
    const errors = [
      yield* Effect.flip(remote.ask(Functions.readSnapshot, { offset: 0, length: 1 })),
      yield* Effect.flip(remote.run(Functions.snapshot, {}))
    ]
    for (const error of errors) assert.deepInclude(error, { _tag: "Unreachable", reason: "Forbidden" })
    assert.deepStrictEqual(calls, [["peers"]])
  }))

it.effect.each([
  { field: "allowsAttachment", expected: [Uint8Array.of(7)] },
  // An older operator omits the field, and an older node ignores it.
  { field: "unknownField", expected: [] }
])("a chunk is an attachment only if the request allows it: $field", ({ expected, field }) =>
  Effect.gen(function*() {
    const { attachments, remote } = yield* make(true, (request: string) => request.replace("allowsAttachment", field))
    const { bytes } = yield* remote.ask(Functions.readSnapshot, { offset: 0, length: 1 })
    assert.deepStrictEqual([bytes, attachments], [Uint8Array.of(7), expected])
  }))
