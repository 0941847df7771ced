/** Runs a copy of the accounts example as a single node, in a project that has installed the packages. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { cpSync } from "node:fs"
import { join } from "node:path"
import { freePorts } from "../fixtures/freePorts.ts"
import { root } from "../released/Release.ts"
import * as Application from "../stacks/Application.ts"

export const runAccounts = Effect.fnUntraced(function*(cwd: string) {
  cpSync(join(root, "examples/accounts/src"), join(cwd, "src"), { recursive: true })
  const [raft, http] = yield* freePorts(2)
  const variables = { RAFT_TCP_LISTEN: `127.0.0.1:${raft}`, DATA: "bank", HOST: "127.0.0.1", PORT: `${http}` }
  const child = spawn(process.execPath, ["src/node.ts"], Application.optionsOf(cwd, variables))
  const closed = once(child, "close")
  yield* Effect.addFinalizer(() =>
    Effect.andThen(Effect.sync(() => child.kill("SIGKILL")), Effect.promise(() => closed))
  )
  let output = ""
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text: Buffer) => void (output += `${text}`))

  const awaitOutput = Effect.fnUntraced(function*(text: string) {
    while (!output.includes(text)) {
      assert.isNull(child.exitCode ?? child.signalCode, output)
      yield* Effect.sleep(50)
    }
  })
  const send = (method: string, path: string, body: unknown) =>
    Effect.promise(async () => {
      const request = { method, headers: { "content-type": "application/json" }, body: JSON.stringify(body) }
      return (await fetch(`http://127.0.0.1:${http}${path}`, request)).json()
    })

  yield* awaitOutput("Listening on http")
  for (const owner of ["Ada", "Grace"]) yield* send("POST", "/accounts", { owner, balance: 100 })
  const sender = yield* send("PUT", "/transfers/rent", { from: 1, to: 2, amount: 30 })
  assert.deepStrictEqual(sender, { id: 1, owner: "Ada", balance: 70 })
  yield* awaitOutput("sent the receipt for transfer rent")
  yield* awaitOutput("recorded the daily total")
}, Effect.scoped)
