import { RaftNode } from "@effect-raft/node"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, ManagedRuntime, Schema } from "effect"
import { QueueWorker, RaftConfig } from "effect-raft"
import * as ShutdownTimeouts from "effect-raft/shared/ShutdownTimeouts"
import { PersistedQueue } from "effect/persistence"
import { expect, vi } from "vitest"
import * as FakeProcess from "../fixtures/FakeProcess.ts"

const pass = (millis: number) => vi.advanceTimersByTimeAsync(millis)
const terminated = ["SIGTERM", "exit 143"]
const clean = ["released", ...terminated]

const start = async (finalizer: Effect.Effect<unknown> = Effect.void) => {
  const host = FakeProcess.install()
  const name = `${expect.getState().currentTestName}`
  const layer = Layer.effectDiscard(
    Effect.addFinalizer(() => Effect.map(finalizer, () => host.events.push("released")))
  )
  const runtime = RaftNode.runtime(name, layer)
  await runtime.context()
  return { ...host, layer, name, runtime }
}

const withJob = (execute: () => Effect.Effect<unknown> | Promise<unknown>) => {
  const queue = PersistedQueue.make({ name: "videos", schema: Schema.Int })
  return QueueWorker.make({ queue, execute, shutdownTimeout: "5 minutes" }).pipe(
    Layer.provide(Layer.effectDiscard(Effect.flatMap(queue, ({ offer }) => offer(1)))),
    Layer.provide(PersistedQueue.layer),
    Layer.provide(PersistedQueue.layerStoreMemory)
  )
}

describe("a signal without another handler", () => {
  it.each([["SIGTERM", 143], ["SIGINT", 130]])(
    "%s silently stops every runtime, then the process",
    async (signal, code) => {
      const { events, layer, logs, name, send } = await start(Effect.sleep(900))
      await RaftNode.runtime(`${name} 2`, layer).context()
      await send(signal, 3000)
      assert.deepStrictEqual([events, logs], [["released", "released", signal, `exit ${code}`], []])
    }
  )

  it("waits for the other runtimes if one fails to stop", async () => {
    const { events, logs, name, send } = await start(Effect.sleep(50))
    await RaftNode.runtime(`${name} 2`, Layer.effectDiscard(Effect.addFinalizer(() => Effect.die("broken")))).context()
    await send("SIGTERM")
    assert.deepStrictEqual(events, clean)
    assert.include(logs.join(), "did not stop cleanly")
  })

  it("does not count signal-exit as a handler, and lets it run last", async () => {
    const { events, send, signals } = await start()
    Reflect.set(process, "__signal_exit_emitter__", { count: 1 })
    signals.on("SIGTERM", () => signals.listenerCount("SIGTERM") === 1 && events.push("callbacks"))
    await send("SIGTERM")
    assert.deepStrictEqual(events.slice(-3), ["callbacks", ...terminated])
  })

  it("has listeners until the last runtime is disposed", async () => {
    const { channels, layer, name, runtime, signals } = await start()
    await RaftNode.runtime(`${name} 2`, layer).dispose()
    assert.strictEqual(signals.listenerCount("SIGTERM"), 1)
    await runtime.dispose()
    assert.deepStrictEqual([signals.eventNames(), channels.eventNames()], [[], []])
  })

  it("ends the process on a second Ctrl-C, but not on a forwarded one or on SIGTERM", async () => {
    const { events, send } = await start(Effect.never)
    await pass(5000)
    await send("SIGINT", 990)
    await send("SIGINT", 20)
    await send("SIGTERM")
    assert.deepStrictEqual(events, [])
    await send("SIGINT")
    assert.deepStrictEqual(events, ["SIGINT", "exit 130"])
  })
})

describe("open requests", () => {
  it("finish before the release, except for event streams and lost connections", async () => {
    const { events, request, send, server } = await start()
    request("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n")
    request().socket.emit("close")
    const first = request()
    const pipelined = request("", first.socket)
    first.response.emit("close")
    await send("SIGTERM")
    assert.deepStrictEqual([events, server.listening], [[], false])
    pipelined.response.emit("close")
    await pass(50)
    assert.deepStrictEqual(events, clean)
  })

  it.each([[1000, 5000], [9000, 9000]])("with a shutdownTimeout of %i ms get %i ms", async (shutdownTimeout, limit) => {
    const { events, logs, name, request, send } = await start()
    const node = Layer.provide(RaftNode.layerMemory([]), RaftConfig.layer({ shutdownTimeout }))
    const runtime = RaftNode.runtime(`${name} 2`, node)
    runtime.context()
    await vi.waitUntil(() => runtime.cachedContext, 30_000)
    request()
    await send("SIGTERM", limit - 50)
    assert.deepStrictEqual(events, [])
    await pass(500)
    assert.deepStrictEqual(events, clean)
    assert.include(logs.join(), `open HTTP requests (1), for up to ${limit} ms`)
  })

  it("keep their connections while bytes are unsent, if the application closes the server", async () => {
    const { closeIdleConnections, request, server } = await start()
    request().response.emit("close")
    const [large, small] = [request(), request()]
    large.socket.writableLength = 1
    server.close()
    small.response.emit("close")
    expect(closeIdleConnections).not.toHaveBeenCalled()
    large.response.emit("close")
    const late = request()
    late.response.emit("close")
    expect(closeIdleConnections).toHaveBeenCalledTimes(2)
    expect(small.response.setHeader).not.toHaveBeenCalled()
    expect(late.response.setHeader).toHaveBeenCalledWith("connection", "close")
  })

  it.each([[0, 5000], [9000, 9000]])(
    "that stall, with a timeout of %i ms, delay `close` by %i ms",
    async (millis, limit) => {
      const { closeIdleConnections, name, request, server } = await start()
      await RaftNode.runtime(`${name} 2`, Layer.effectDiscard(ShutdownTimeouts.register("Node", millis))).context()
      request().socket.writableLength = 1
      server.close()
      await pass(limit - 1)
      request().response.emit("close")
      expect(closeIdleConnections).not.toHaveBeenCalled()
      await pass(1)
      expect(closeIdleConnections).toHaveBeenCalledOnce()
    }
  )

  it("that are still streaming do not keep idle connections open", async () => {
    const { closeIdleConnections, request, server } = await start()
    const { response, socket } = request()
    response.writableEnded = false
    socket.writableLength = 1
    server.close()
    expect(closeIdleConnections).toHaveBeenCalledOnce()
  })
})

describe("a pending call", () => {
  it("is rejected after the release, however long the node saves its state", async () => {
    const { events, logs, runtime, send } = await start(ShutdownTimeouts.during("StoppingNode", 1, Effect.sleep(9000)))
    runtime.runPromise(Effect.never).catch(() => events.push("rejected"))
    await send("SIGTERM")
    runtime.runPromise(Effect.fail("stopped")).catch(() => events.push("rejected"))
    await pass(10_000)
    assert.deepStrictEqual(events, ["released", "rejected", "rejected", ...terminated])
    assert.include(logs.join(), "save its state")
  })

  it("is rejected if the application disposes the runtime, which also logs a slow stop", async () => {
    const { events, logs, runtime } = await start(Effect.sleep(1500))
    runtime.runPromise(Effect.never).catch(() => events.push("rejected"))
    await Promise.all([runtime.dispose(), pass(2000)])
    assert.deepStrictEqual(events, ["rejected", "released"])
    assert.match(logs.join(), /waiting for the finalizers[^.]*$/)
  })

  it("is rejected after five seconds, because a finalizer may wait for it", async () => {
    const { events, runtime, send } = await start(Effect.promise(() => loop))
    const loop: Promise<unknown> = runtime.runPromise(Effect.never).catch(String)
    await send("SIGTERM", 4900)
    assert.deepStrictEqual(events, [])
    await pass(200)
    assert.deepStrictEqual(events, ["released"])
  })

  it.each([false, true])("cannot run past an exit in its `catch` (in a host: %s)", async (isInHost) => {
    const { events, runtime, send, signals } = await start()
    RaftNode.disposeBeforeExit(runtime)
    if (isInHost) signals.on("SIGTERM", () => process.exit(0))
    runtime.runPromise(Effect.never).finally(async () => {
      await runtime.runPromise(Effect.void).catch(String)
      await Effect.runPromise(Effect.sleep(300))
      events.push("flushed")
    }).catch(() => [process.exit(1), events.push("too late")])
    await send("SIGTERM", 1100)
    // The fake process continues after its end.
    assert.deepStrictEqual(events, ["released", "flushed", ...isInHost ? ["exit 0"] : terminated, "too late"])
  })

  it("in a loop that ignores every error delays the end by one second", async () => {
    const { events, runtime, send } = await start()
    const loop = (): unknown => events.includes("SIGTERM") || runtime.runPromise(Effect.never).catch(loop)
    loop()
    await send("SIGTERM", 1100)
    assert.deepStrictEqual(events, clean)
  })

  it.each([false, true])("cannot end a slow stop from its `catch` (in a host: %s)", async (isInHost) => {
    const { events, runtime, send, signals } = await start(Effect.sleep(7000))
    RaftNode.disposeBeforeExit(runtime)
    if (isInHost) signals.on("SIGTERM", () => process.exit(0))
    runtime.runPromise(Effect.never).catch(() => process.exit(1))
    await send("SIGTERM", 6000)
    assert.deepStrictEqual(events, [])
    process.exit(2)
    assert.deepStrictEqual(events, ["exit 2"])
  })

  it("of a running job gets its own failure", async () => {
    const { events, name, send } = await start()
    const job = (): Promise<unknown> =>
      runtime.runPromise(Effect.delay(Effect.fail("declined"), 500)).catch((error) => events.push(error))
    const runtime = RaftNode.runtime(`${name} 2`, withJob(job))
    await Promise.all([runtime.context(), pass(100)])
    await send("SIGTERM", 600)
    assert.deepStrictEqual(events, ["released", "declined", ...terminated])
  })
})

describe("the disposal", () => {
  it.each([["unhandledRejection", []], ["uncaughtException", ["exit 1"]]])(
    "logs an %s, and then does %j",
    async (origin, end) => {
      const { events, logs, send, signals } = await start(Effect.never)
      await send("SIGTERM")
      signals.emit("uncaughtException", "a bug", origin)
      assert.deepStrictEqual(events, end)
      assert.include(logs.join(), "a bug")
    }
  )

  it.each([[0, 60_000], [90_000, 240_000]])(
    "with a node's timeout of %i ms ends after %i ms",
    async (millis, limit) => {
      const { events, logs, name, send } = await start(Effect.never)
      await RaftNode.runtime(`${name} 2`, Layer.effectDiscard(ShutdownTimeouts.register("Node", millis))).context()
      await send("SIGTERM", limit - 100)
      assert.deepStrictEqual(events, [])
      await pass(200)
      assert.deepStrictEqual(events, terminated)
      assert.include(logs.at(-1), `did not stop within ${limit} ms`)
    }
  )

  it.each(["shared", "plain"])("gives the job of a %s runtime its whole timeout, and logs one line", async (kind) => {
    const { events, logs, name, send } = await start()
    const layer = withJob(() => Effect.map(Effect.sleep(100_000), () => events.push("finished")))
    const runtime = kind === "plain" ? ManagedRuntime.make(layer) : RaftNode.runtime(`${name} 2`, layer)
    RaftNode.disposeBeforeExit(runtime)
    await Promise.all([runtime.context(), pass(100)])
    await send("SIGTERM", 101_000)
    assert.deepStrictEqual(events, ["released", "finished", ...terminated])
    expect(logs).toEqual([expect.stringContaining("running jobs, for up to 300000 ms")])
  })
})

describe("another handler", () => {
  const startInHost = async () => {
    const host = await start(Effect.sleep(3000))
    RaftNode.disposeBeforeExit(host.runtime)
    return host
  }

  it("is in charge without `disposeBeforeExit`, even if it was added first and runs once", async () => {
    const { events, send, signals } = FakeProcess.install()
    signals.once("SIGTERM", () => process.exit(signals.listenerCount("SIGTERM")))
    await RaftNode.runtime("in charge", Layer.effectDiscard(Effect.addFinalizer(() => Effect.never))).context()
    await send("SIGTERM", 70_000)
    assert.deepStrictEqual(events, ["exit 0"])
  })

  it("exits after the release, although a second bundle has asked for the runtime", async () => {
    const { events, layer, name, send, signals } = await startInHost()
    vi.stubEnv("NODE_ENV", "production")
    RaftNode.runtime(name, layer)
    RaftNode.runtime(`${name} 2`, layer)
    signals.on("SIGTERM", () => process.exit(7))
    await send("SIGTERM", 3100)
    assert.deepStrictEqual(events, ["released", "exit 7"])
  })

  it.each([[0, "released"], [130, "released"], [143, "released"], [1, "exit 1"]])(
    "that exits again with %i first causes: %s",
    async (code, first) => {
      const { events, send, signals } = await startInHost()
      signals.on("SIGTERM", () => [7, code].forEach((each) => process.exit(each)))
      await send("SIGTERM", 3100)
      assert.strictEqual(events[0], first)
    }
  )

  it("may raise Ctrl-C again after a slow cleanup, as NestJS does", async () => {
    const { events, send, signals } = await startInHost()
    signals.once("SIGINT", () => events.push("cleanup"))
    await send("SIGINT", 4000)
    assert.deepStrictEqual(events, ["cleanup"])
    await send("SIGINT", 3100)
    assert.deepStrictEqual(events, ["cleanup", "released", "SIGINT", "exit 130"])
  })

  it("has its delayed exit cut short by a second Ctrl-C", async () => {
    const { events, send, signals } = await startInHost()
    signals.once("SIGINT", () => process.exit(0))
    await send("SIGINT", 1100)
    await send("SIGINT")
    assert.deepStrictEqual(events, ["SIGINT", "exit 130"])
  })
})
