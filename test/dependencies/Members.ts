/** A cluster of processes, each of which runs `member.ts` in a project of its own. */
import { Effect } from "effect"
import { type ChildProcess, fork } from "node:child_process"
import { once } from "node:events"
import { join } from "node:path"
import { busyMachine } from "../fixtures/busyMachine.ts"
import { freePorts } from "../fixtures/freePorts.ts"
import { temporaryDirectory } from "../fixtures/temporaryDirectory.ts"
import * as Application from "../stacks/Application.ts"

export const ids = ["n1", "n2", "n3"] as const

export type Id = typeof ids[number]

const isRunning = (child: ChildProcess) => child.exitCode === null && child.signalCode === null

export const make = Effect.gen(function*() {
  const [root, ports] = [yield* temporaryDirectory, yield* freePorts(ids.length)]
  const addressOf = (id: Id) => `127.0.0.1:${ports[ids.indexOf(id)]}`
  const children = new Map<Id, ChildProcess>()
  const output = { n1: "", n2: "", n3: "" }
  yield* Effect.addFinalizer(() =>
    Effect.forEach([...children.values()].filter(isRunning), (child) => {
      child.kill("SIGKILL")
      return Effect.promise(() => once(child, "exit"))
    })
  )

  /** The folder that contains the member's directory `data`. */
  const folderOf = (id: Id) => join(root, id)

  const start = (id: Id, project: string, module: string, variables: Readonly<Record<string, string>> = {}) =>
    Effect.sync(() => {
      const options = Application.optionsOf(project, {
        RAFT_ID: id,
        RAFT_MEMBERS: ids.map((each) => `${each}=${addressOf(each)}`).join(),
        RAFT_TCP_LISTEN: addressOf(id),
        ...variables
      })
      const args = [module, join(folderOf(id), "data"), JSON.stringify(busyMachine)]
      const child = fork("member.ts", args, { ...options, execArgv: [], silent: true })
      for (const stream of [child.stdout, child.stderr]) stream?.on("data", (chunk) => output[id] += chunk)
      children.set(id, child)
    })

  /** A member takes one call at a time. */
  const call = <A = unknown>(id: Id, action: string, ...args: ReadonlyArray<unknown>) =>
    Effect.callback<A>((resume) => {
      const child = children.get(id)!
      const fail = (why: string) => resume(Effect.die(new Error(`${action} on ${id}: ${why}\n${output[id]}`)))
      const onExit = () => fail("the process has ended")
      child.once("exit", onExit).once("message", ({ failure, value }: { failure?: string; value: A }) => {
        child.off("exit", onExit)
        if (failure === undefined) resume(Effect.succeed(value))
        else fail(failure)
      })
      child.send([action, ...args], (error) => error && onExit())
    })

  /** Stops a member cleanly. */
  const stop = (id: Id) =>
    Effect.promise(() => {
      const child = children.get(id)!
      child.disconnect()
      return once(child, "exit")
    })

  return { call, folderOf, output, start, stop }
})
