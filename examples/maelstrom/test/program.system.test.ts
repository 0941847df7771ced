import { assert, describe, it } from "@effect/vitest"
import { Effect, Result, Schedule } from "effect"
import { spawnSync } from "node:child_process"
import { join } from "node:path"
import * as Flags from "../src/Flags.ts"
import * as Json from "../src/Json.ts"
import { Maelstrom, startTime } from "./Maelstrom.ts"

const run = join(import.meta.dirname, "../run.sh")

const codeOf = <A>(request: Effect.Effect<A, { readonly code: number }>) =>
  Effect.match(request, { onFailure: ({ code }) => code, onSuccess: () => undefined })

/** Retries while there is no leader or the outcome is unknown. All requests here are idempotent. */
const withRetries = <A, E extends { readonly code: number }>(request: Effect.Effect<A, E>) =>
  Effect.retry(request, {
    schedule: Schedule.spaced("50 millis"),
    times: 200,
    while: ({ code }) => code === 11 || code === 0
  })

describe("the node process", () => {
  it.live("returns the correct error codes on any node, and writes only messages to stdout", () =>
    Effect.gen(function*() {
      const maelstrom = yield* Maelstrom.make({ seed: 1, ids: ["n0", "n1", "n2"] })
      const send = (node: string, body: object) => maelstrom.request("c1", node, { ...body })
      yield* maelstrom.startAll
      const key = { any: ["JSON", null] }

      const longest = "\u00fc".repeat(Json.maxLength - 2)

      yield* withRetries(send("n0", { type: "write", key, value: 1 }))
      yield* withRetries(send("n1", { type: "write", key: "long", value: longest }))
      for (const node of maelstrom.ids) {
        const result = (body: object) => codeOf(withRetries(send(node, body)))
        assert.deepStrictEqual((yield* withRetries(send(node, { type: "read", key })))["value"], 1)
        assert.isTrue((yield* withRetries(send(node, { type: "read", key: "long" })))["value"] === longest)
        assert.strictEqual(yield* result({ type: "read", key: "nobody wrote it" }), 20)
        assert.strictEqual(yield* result({ type: "cas", key: 7, from: 1, to: 2 }), 20)
        assert.strictEqual(yield* result({ type: "cas", key, from: "1", to: 2 }), 22)
        assert.strictEqual(yield* result({ type: "cas", key, from: 1, to: 1 }), undefined)
        assert.strictEqual(yield* result({ type: "txn", txn: [] }), 10)
        assert.strictEqual(yield* result({ type: "write", key }), 12)
        assert.strictEqual(yield* result({ type: "init", node_id: "n9", node_ids: ["n9"] }), 14)
      }

      assert.deepStrictEqual(maelstrom.violations, [])
    }))

  it.live("survives malformed lines, and exits when stdin closes", () =>
    Effect.gen(function*() {
      const maelstrom = yield* Maelstrom.make({ seed: 1, ids: ["n0"] })
      yield* maelstrom.launch("n0")
      const nonsense = ["", "x", "{}", "null", `{"src":"c1","dest":"n0","body":{"type":"raft"}}`, "[".repeat(100_000)]
      for (const line of nonsense) maelstrom.write("n0", line)

      // The node has not received `init` yet.
      assert.strictEqual(yield* codeOf(maelstrom.request("c1", "n0", { type: "read", key: 1 }, startTime)), 11)
      assert.strictEqual(yield* codeOf(maelstrom.request("c1", "n0", { type: "init", node_id: "n0" }, startTime)), 12)
      yield* maelstrom.request("c1", "n0", { type: "init", node_id: "n0", node_ids: ["n0"] }, startTime)
      for (const line of nonsense) maelstrom.write("n0", line)
      yield* withRetries(maelstrom.request("c1", "n0", { type: "write", key: 1, value: 1 }))

      assert.strictEqual(yield* maelstrom.closeInput("n0"), 0)
      assert.deepStrictEqual(maelstrom.violations, [])
    }))

  it.live("exits with 2 on invalid arguments, and writes only to stderr", () =>
    Effect.sync(() => {
      const { status, stderr, stdout } = spawnSync(run, ["--data"], { encoding: "utf8", input: "" })

      assert.deepStrictEqual([status, stdout, stderr], [2, "", "--data needs a directory\n"])
    }))

  it.live("replies with an error and exits with 1 if its directory is unusable", () =>
    Effect.gen(function*() {
      const maelstrom = yield* Maelstrom.make({ seed: 1, ids: ["n0"], args: ["--data", run] })
      yield* maelstrom.launch("n0")

      const init = { type: "init", node_id: "n0", node_ids: ["n0"] }
      assert.strictEqual(yield* codeOf(maelstrom.request("c1", "n0", init, startTime)), 13)

      assert.strictEqual(yield* maelstrom.closeInput("n0"), 1)
      assert.deepStrictEqual(maelstrom.violations, [])
    }))

  it.live("logs to stderr with --verbose", () =>
    Effect.gen(function*() {
      const maelstrom = yield* Maelstrom.make({ seed: 1, ids: ["n0"], args: ["--verbose"] })
      yield* maelstrom.start("n0")
      yield* withRetries(maelstrom.request("c1", "n0", { type: "write", key: 1, value: 1 }))

      yield* maelstrom.closeInput("n0")

      assert.include(maelstrom.stderr.join(""), "leader")
      assert.deepStrictEqual(maelstrom.violations, [])
    }))
})

describe("the command line", () => {
  it("has an optional data directory", () => {
    const parse = (...args: ReadonlyArray<string>) => Result.getOrUndefined(Flags.parse(args))

    assert.deepStrictEqual(parse(), { directory: undefined, isVerbose: false })
    assert.deepStrictEqual(parse("--data", "a b"), { directory: "a b", isVerbose: false })
    assert.deepStrictEqual(parse("--verbose", "--data=--x=y"), { directory: "--x=y", isVerbose: true })
    for (
      const args of [
        ["x"],
        ["--date", "x"],
        ["--data"],
        ["--data="],
        ["--data", "x", "y"],
        ["--data=x", "--data=y"],
        ["--verbose=1"]
      ]
    ) {
      assert.isUndefined(parse(...args), args.join(" "))
    }
  })
})
