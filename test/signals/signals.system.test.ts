/** Tests how a process with a node shuts down on signals and fatal errors. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { spawn } from "node:child_process"
import { Agent, get } from "node:http"
import { programOf } from "../fixtures/programs.ts"

const program = programOf("server")

const start = (mode = "") =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const child = spawn(process.execPath, [program, mode])
      let log = ""
      for (const output of [child.stdout, child.stderr]) output.on("data", (text: Buffer) => void (log += `${text}`))
      const exited = new Promise<number | string | null>((resolve) =>
        child.once("close", (code, signal) => resolve(code ?? signal))
      )
      const awaitOutput = (text: RegExp) =>
        Effect.promise(async () => {
          while (!text.test(log)) await new Promise((resolve) => setTimeout(resolve, 20))
          return text.exec(log)?.[1] ?? ""
        })
      return { child, exited: Effect.promise(() => exited), awaitOutput, log: () => log }
    }),
    ({ child, exited }) => Effect.andThen(Effect.sync(() => void child.kill("SIGKILL")), exited)
  )

/** Starts ten keep-alive clients. If `isBusy`, each sends its next request as soon as it has a response. */
const startClients = (port: string, isBusy: boolean) => {
  const agent = new Agent({ keepAlive: true })
  const responses = { complete: 0, truncated: 0 }
  const send = () =>
    get({ port, host: "127.0.0.1", agent }, (response) => {
      let size = 0
      response.on("data", (chunk: Buffer) => void (size += chunk.length)).on("close", () => {
        if (size === 100_000) responses.complete++
        else responses.truncated++
        if (isBusy) send()
      })
    }).on("error", () => {})
  for (let client = 0; client < 10; client++) send()
  return responses
}

describe("a process with a node", () => {
  for (const isBusy of [true, false]) {
    it.live(`exits on SIGTERM while clients ${isBusy ? "keep sending requests" : "keep their connections open"}`, () =>
      Effect.gen(function*() {
        const { child, exited, awaitOutput, log } = yield* start()
        const responses = startClients(yield* awaitOutput(/port (\d+)/), isBusy)
        yield* awaitOutput(isBusy ? /request 50\n/ : /request 10\n/)
        child.kill("SIGTERM")
        // The server never gives up on a connection, so the test times out if the process waits for one.
        assert.strictEqual(yield* exited, 0, log())
        assert.include(log(), "shut down gracefully")
        if (isBusy) assert.isAtLeast(responses.complete, 10)
        assert.strictEqual(responses.truncated, 0)
      }))
  }

  it.live("shuts down gracefully on SIGHUP, with an exit code that requests a restart", () =>
    Effect.gen(function*() {
      const { child, exited, awaitOutput, log } = yield* start()
      yield* awaitOutput(/port (\d+)/)
      child.kill("SIGHUP")
      assert.strictEqual(yield* exited, 129, log())
      assert.include(log(), "shut down gracefully")
    }))

  it.live("keeps running on SIGHUP if the application has its own listener", () =>
    Effect.gen(function*() {
      const { child, exited, awaitOutput, log } = yield* start("own-hangup")
      yield* awaitOutput(/port (\d+)/)
      child.kill("SIGHUP")
      yield* awaitOutput(/reloading settings/)
      child.kill("SIGTERM")
      assert.strictEqual(yield* exited, 0, log())
    }))

  it.live("logs the cause and terminates if the node hits a fatal error in a worker thread", () =>
    Effect.gen(function*() {
      const { exited, log } = yield* start("thread")
      assert.strictEqual(yield* exited, "SIGKILL", log())
      assert.include(log(), "no space left on device")
    }))
})
