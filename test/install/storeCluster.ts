/** Runs the store of `examples/store` in processes, on the installed tarballs. */
import { Effect } from "effect"
import { cpSync } from "node:fs"
import { join } from "node:path"
import { root } from "../released/Release.ts"
import * as Application from "../stacks/Application.ts"
import * as Installation from "./Installation.ts"
import * as ProcessCluster from "./ProcessCluster.ts"

/** Serves the example's node over HTTP, once the node is ready. */
const main = `
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect, Exit } from "effect"
import { Raft } from "effect-raft"
import { createServer } from "node:http"
import { text } from "node:stream/consumers"
import { node } from "./src/Node.ts"

Raft.Raft.use((raft) => {
  const routes = {
    "/propose": (body) => raft.propose(body),
    "/read": (key) => raft.read(key),
    "/status": () => Effect.map(raft.status, ({ role }) => role),
    "/snapshot": () => Effect.asVoid(raft.snapshot)
  }
  createServer(async (request, response) => {
    const exit = await Effect.runPromiseExit(routes[request.url](await text(request)))
    if (Exit.isSuccess(exit)) response.end(JSON.stringify(exit.value ?? null))
    else response.writeHead(503).end(String(exit.cause))
  }).listen(Number(process.env.PORT), "127.0.0.1")
  return Effect.never
}).pipe(Effect.provide(node), NodeRuntime.runMain)
`

/** A new application with the files of the example. */
export const project = Effect.map(Installation.application, (directory) => {
  cpSync(join(root, "examples/store/src"), join(directory, "src"), { recursive: true })
  cpSync(join(root, "examples/store/test/store.system.test.ts"), join(directory, "src/Store.test.ts"))
  Application.write(directory, { "main.js": main })
  return directory
})

export const start = (size: number) =>
  Effect.flatMap(project, (directory) => ProcessCluster.start(directory, "store", size))
