import * as FileStorage from "@effect-raft/storage/FileStorage"
import { TcpOptionsError } from "@effect-raft/transport/TcpOptions"
import { assert, it } from "@effect/vitest"
import { Config, ConfigProvider, Effect, Exit, Fiber, Layer } from "effect"
import * as Raft from "effect-raft/Raft"
import * as RaftConfig from "effect-raft/RaftConfig"
import { Fatal, MembershipError } from "effect-raft/RaftError"
import { Corrupt, Failed, Foreign, StorageError } from "effect-raft/Storage"

const codeOf = (exit: Exit.Exit<unknown, unknown>) => {
  const codes: Array<number> = []
  Raft.teardown(exit, (code) => codes.push(code))
  return codes.join()
}

it.effect("the exit code indicates whether a supervisor should restart the process", () =>
  Effect.gen(function*() {
    assert.strictEqual(codeOf(Exit.void), "0")
    const stopped = yield* Effect.forkChild(Effect.never)
    yield* Fiber.interrupt(stopped)
    assert.strictEqual(codeOf(yield* Fiber.await(stopped)), "0")

    const cause = new Error("no")
    const corruption = new StorageError({ reason: new Corrupt({ path: "data", offset: 0, detail: "" }) })
    const transient = [
      new Fatal({ reason: "Storage", cause }),
      // The next start detects what was lost.
      new Fatal({ reason: "Storage", cause: corruption }),
      new StorageError({ reason: new Failed({ operation: "open", path: "data", cause }) }),
      cause
    ]
    for (const error of transient) assert.strictEqual(codeOf(Exit.fail(error)), "1", String(error))

    const missing = yield* Effect.flip(Config.String("RAFT_id").parse(ConfigProvider.fromEnvRecord({})))
    const permanent = [
      missing,
      yield* Effect.flip(RaftConfig.make({ heartbeatInterval: 400 })),
      new MembershipError({ reason: "Invalid", detail: "n9 is not among the initial members" }),
      corruption,
      new StorageError({ reason: new Foreign({ path: "data", expected: "n1", found: "n2" }) }),
      yield* Effect.flip(Effect.scoped(Layer.build(FileStorage.layer({ directory: "" })))),
      new TcpOptionsError({ field: "secret", value: "5 bytes long", expected: "16 or more" })
    ]
    for (const error of permanent) assert.strictEqual(codeOf(Exit.fail(error)), "78", String(error))
  }))
