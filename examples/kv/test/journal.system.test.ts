import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Result } from "effect"
import { Journal } from "effect-raft/engine"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { freePorts } from "../../../test/fixtures/freePorts.ts"
import { temporaryDirectory } from "../../../test/fixtures/temporaryDirectory.ts"
import * as Flags from "../src/Flags.ts"
import * as Serve from "../src/Serve.ts"
import { requestJson, untilHealthy } from "./Client.ts"

/** Runs a node with a journal, and writes a key. */
const run = (directory: string, journal: string) =>
  Effect.gen(function*() {
    const [raft = 0, port = 0] = yield* freePorts(2)
    const http = `127.0.0.1:${port}`
    const addresses = ["--data", join(directory, "n1"), "--http", http, "--cluster", `n1=127.0.0.1:${raft}`]
    const command = Result.getOrThrow(Flags.parse(["serve", "--id", "n1", ...addresses, "--journal", journal]))
    if (command._tag !== "Serve") return yield* Effect.die("expected the serve command")
    const node = yield* Effect.forkChild(Serve.serve(command))
    yield* Effect.raceFirst(untilHealthy(http), Fiber.join(node))
    yield* requestJson(http, "PUT", "/kv/secret-key", "secret-value")
    yield* Fiber.interrupt(node)
  })

it.live("--journal writes a replayable journal that contains no keys or values", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const path = join(directory, "n1.journal")
    yield* run(directory, path)

    const text = readFileSync(path, "utf8")
    const { fault, turns } = Journal.replay(text, Number.POSITIVE_INFINITY)

    assert.isUndefined(fault)
    assert.strictEqual(turns.at(-1)?.after.role._tag, "Leader")
    assert.isTrue(turns.some(({ inputs }) => inputs.some(({ _tag }) => _tag === "Propose")))
    assert.notInclude(text, "secret")
  }))

it.live("a node whose journal cannot be opened fails to start, with an error message", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const { code, line } = yield* Effect.flip(Effect.catchTag(run(directory, directory), "ClientError", Effect.die))
    assert.strictEqual(code, 2)
    assert.match(line, /^--journal: .*EISDIR/)
  }))
