/** Tests the logger that `Logging.layerConfig` builds from environment variables. */
import { assert, describe, it } from "@effect/vitest"
import { Cause, Config, ConfigProvider, Effect, Exit, Layer, Runtime } from "effect"
import { Logging } from "effect-raft"
import { TestConsole } from "effect/testing"

/** Logs a warning and an info event, and returns the stderr output or the startup error. */
const logged = Effect.fnUntraced(function*(environment: Record<string, string>, defaults?: Logging.Options) {
  const before = (yield* TestConsole.errorLines).length
  const program = Effect.andThen(
    Effect.logWarning("n2 is lost", { since: 1 }),
    Effect.logInfo("n1 leads")
  ).pipe(Effect.annotateLogs("node", "n1"))
  const provider = ConfigProvider.layer(ConfigProvider.fromEnvRecord(environment))
  const exit = yield* Effect.exit(Effect.provide(program, Layer.provide(Logging.layerConfig(defaults), provider)))
  return Exit.isSuccess(exit)
    ? (yield* TestConsole.errorLines).slice(before).join("\n")
    : String(Cause.squash(exit.cause))
})

describe("the application log", () => {
  it.effect("has one line per event, with the level and format from the environment", () =>
    Effect.gen(function*() {
      assert.match(
        yield* logged({}),
        /^timestamp=\S+ level=WARN .*n2 is lost.* node=n1\ntimestamp=.*"n1 leads" node=n1$/
      )
      const json = yield* logged({ LOG_FORMAT: "JSON", LOG_LEVEL: "warning" })
      const { annotations, level, message } = JSON.parse(json)
      assert.deepStrictEqual([annotations, level, message], [{ node: "n1" }, "WARN", "n2 is lost {\"since\":1}"])
      assert.match(yield* logged({ LOG_FORMAT: "pretty" }), /n2 is lost[^]*n1 leads/)
      assert.strictEqual(yield* logged({ LOG_LEVEL: "none" }), "")
    }))

  it.effect("uses the application's defaults unless the environment overrides them", () =>
    Effect.gen(function*() {
      assert.notInclude(yield* logged({}, { level: "Warn" }), "n1 leads")
      assert.include(yield* logged({ LOG_LEVEL: "info" }, { level: "Warn", format: "json" }), `"message":"n1 leads"`)
    }))

  it.effect("rejects a setting that would have no effect", () =>
    Effect.gen(function*() {
      const levels = "all, fatal, error, warn, info, debug, trace or none"
      assert.include(yield* logged({ LOG_LEVEL: "loud" }), `LOG_LEVEL is "loud", but must be ${levels}`)
      assert.include(yield* logged({ LOG_FORMAT: "xml" }), `LOG_FORMAT is "xml", but must be logfmt, json or pretty`)
      assert.include(yield* logged({ LOG_LEVEL: "" }), "LOG_LEVEL is empty")
      assert.include(yield* logged({ LOG_FORMATS: "json" }), "LOG_FORMATS is not a known setting: use LOG_FORMAT")
      assert.include(yield* logged({ LOGNAME: "ada", LOG_DIRECTORY: "/var/log" }), "n1 leads")
    }))

  it.effect("prints a wrapped error's message once, with its stack and its other causes", () =>
    Effect.gen(function*() {
      const cause = new Error("the disk is full", { cause: new Error("ENOSPC") })
      const failing = Logging.provide()(Effect.die(new Error(`cannot write: ${cause.message}`, { cause })))
      yield* Effect.exit(Logging.provide()(failing))
      const printed = (yield* TestConsole.errorLines).join()
      assert.lengthOf(printed.split(cause.message), 2)
      assert.match(printed, /Logging\.test\.ts.*ENOSPC/s)
    }))

  it.effect("reports an application failure in the same format, and `runMain` does not report it again", () =>
    Effect.gen(function*() {
      const environment = ConfigProvider.layer(ConfigProvider.fromEnvRecord({ LOG_FORMAT: "json" }))
      const fail = Effect.fnUntraced(function*(error: unknown) {
        const before = (yield* TestConsole.errorLines).length
        yield* Effect.exit(Effect.provide(Logging.provide()(Effect.fail(error)), environment))
        const [line, ...others] = (yield* TestConsole.errorLines).slice(before)
        const { level, message } = JSON.parse(String(line))
        return [level, message, others.length, Runtime.getErrorReported(error)]
      })
      assert.deepStrictEqual(yield* fail(new Error("the directory is locked")), [
        "ERROR",
        "the directory is locked",
        0,
        false
      ])

      const [, causeMessage] = yield* fail(new Error("", { cause: new Error("the port is in use") }))
      assert.strictEqual(causeMessage, "the port is in use")
      const configError = yield* Effect.flip(Config.Port("NONE"))
      assert.deepStrictEqual((yield* fail(configError)).slice(2), [0, false])

      const stopped = Logging.provide()(Effect.interrupt)
      const before = (yield* TestConsole.errorLines).length
      yield* Effect.exit(Effect.provide(stopped, environment))
      assert.lengthOf(yield* TestConsole.errorLines, before)
    }))
})
