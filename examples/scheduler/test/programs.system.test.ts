import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Authority } from "../../../packages/transport/test/Certificates.ts"
import * as Child from "../../../test/fixtures/Child.ts"
import { freePorts } from "../../../test/fixtures/freePorts.ts"
import { programOf } from "../../../test/fixtures/programs.ts"
import { temporaryDirectory } from "../../../test/fixtures/temporaryDirectory.ts"

const authority = new Authority("scheduler")

it.live("runs a submitted task on an agent, over mutual TLS", () =>
  Effect.gen(function*() {
    const [port] = yield* freePorts(1)
    const cwd = yield* temporaryDirectory
    const start = (program: string, name: string, variables: Record<string, string>, ...args: Array<string>) => {
      const { certificate, key } = authority.issue({ name, ...name !== "n1" && { usages: ["clientAuth"] } })
      const env = {
        RAFT_MEMBERS: `n1=127.0.0.1:${port}`,
        RAFT_TCP_TLS_CA: String(authority.certificate),
        RAFT_TCP_TLS_CERTIFICATE: String(certificate),
        RAFT_TCP_TLS_KEY: String(key),
        ...variables
      }
      return Child.start(process.execPath, [program, ...args], { cwd, env })
    }
    const server = yield* start(programOf("schedulerServer"), "n1", { RAFT_ID: "n1" })
    const agent = yield* start(programOf("schedulerAgent"), "ann", { AGENT: "ann", TASK_SECONDS: "0" })
    yield* server.awaitOutput("n1 started at")
    const submitter = yield* start(programOf("schedulerSubmit"), "submitter", {}, "build")
    assert.strictEqual(yield* Child.whileAllRunning([server, agent], submitter.exited), 0, submitter.output())
    assert.include(submitter.stdout(), "task 1 is finished")
    yield* agent.awaitOutput("ann runs task 1: build")
  }))
