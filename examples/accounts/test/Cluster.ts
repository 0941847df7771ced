/** Three node processes of the example, on free ports and in a temporary directory. */
import { Effect, Schedule } from "effect"
import { type ChildProcess, spawn } from "node:child_process"
import { cpSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { freePorts } from "../../../test/fixtures/freePorts.ts"
import { programOf } from "../../../test/fixtures/programs.ts"
import { copyPrograms, unpack } from "../../../test/released/Release.ts"

export const program = programOf("accounts")
export const numbers = [1, 2, 3]
export const token = "secret"

/** The example after the upgrade step of its README. */
export const upgradedProgram = programOf("upgradedAccounts")

/** A node of 0.4.0, which has only SQL. */
export const sqlOnlyProgram = () =>
  join(copyPrograms("0f91b06", [join(import.meta.dirname, "sqlOnlyNode.ts")]), "sqlOnlyNode.ts")

/** A node of 0.5.0, with receipts that stay pending. */
export const stalledProgram = () => {
  const folder = join(unpack("159a3f6"), "programs/accounts")
  const main = "test/stalledNode.ts"
  cpSync(join(import.meta.dirname, "..", main), join(folder, main))
  // The archive of 0.5.0 lacks this example, whose migrations 0.6.0 left unchanged.
  cpSync(join(unpack("8246e2f"), "examples/accounts/Migrations.ts"), join(folder, "src/Migrations.ts"))
  return join(folder, main)
}

/** An HTTP response. `status` is undefined if none arrived. */
interface HttpResult {
  readonly status: number | undefined
  readonly body: unknown
}

export class Cluster {
  readonly #ports: ReadonlyArray<number>
  readonly directory = mkdtempSync(join(tmpdir(), "accounts-"))
  /** The lines that the nodes have printed, each prefixed with its node's ID. */
  readonly output: Array<string> = []
  readonly #processes = new Map<number, ChildProcess>()

  constructor(ports: ReadonlyArray<number>) {
    this.#ports = ports
  }

  get urls(): ReadonlyArray<string> {
    return numbers.map((number) => `http://127.0.0.1:${this.#ports[number + 2]}`)
  }

  /** The transfers whose receipt a node has logged. */
  get receipts(): ReadonlySet<string> {
    return new Set(this.output.flatMap((line) => /receipt for transfer ([\w-]+)/.exec(line)?.[1] ?? []))
  }

  /** Starts a node of the example, or the program of a released version. */
  start(number: number, file = program, variables: NodeJS.ProcessEnv = {}): void {
    const id = `n${number}`
    const members = numbers.map((each) => `n${each}=127.0.0.1:${this.#ports[each - 1]}`).join()
    const listen = `127.0.0.1:${this.#ports[number - 1]}`
    const child = spawn(process.execPath, [file], {
      stdio: ["ignore", "pipe", "pipe"],
      env: {
        ...process.env,
        ...variables,
        ...(file === program || file === upgradedProgram
          ? { RAFT_ID: id, RAFT_MEMBERS: members }
          : { RAFT_id: id, RAFT_members: members, RAFT_TCP_listen: listen }),
        // Docker does not strip the quotes around values in an env file.
        DATA: `"${join(this.directory, `n${number}`)}"`,
        HOST: `"127.0.0.1"`,
        PORT: `"${this.#ports[number + 2]}"`,
        SQL_TOKEN: token
      }
    })
    for (const input of [child.stdout, child.stderr]) {
      createInterface({ input }).on("line", (line) => this.output.push(`${id} ${line}`))
    }
    this.#processes.set(number, child)
  }

  /** Stops a process and returns its exit code. */
  end(number: number, signal: NodeJS.Signals): Effect.Effect<number | null> {
    return Effect.callback((resume) => {
      const child = this.#processes.get(number)
      this.#processes.delete(number)
      if (child === undefined || child.exitCode !== null) return resume(Effect.succeed(child?.exitCode ?? null))
      child.once("exit", (code) => resume(Effect.succeed(code)))
      child.kill(signal)
    })
  }

  request(number: number, method: string, path: string, body?: unknown): Effect.Effect<HttpResult> {
    const url = `${this.urls[number - 1]}${path}`
    const headers = { "content-type": "application/json" }
    return Effect.promise(async (signal) => {
      try {
        const response = await fetch(url, {
          method,
          headers,
          signal,
          ...(body !== undefined && { body: JSON.stringify(body) })
        })
        return { status: response.status, body: await response.json().catch(() => undefined) }
      } catch {
        return { status: undefined, body: undefined }
      }
    })
  }

  untilReady(number: number): Effect.Effect<unknown> {
    const ready = this.request(number, "GET", "/ready")
    const check = Effect.suspend(() =>
      this.#processes.get(number)?.exitCode === null
        ? ready
        : Effect.die(new Error(`n${number} has exited:\n${this.output.join("\n")}`))
    )
    return Effect.repeat(check, { schedule: Schedule.spaced(50), until: ({ status }) => status === 200 })
  }
}

export const cluster = Effect.acquireRelease(
  Effect.map(freePorts(6), (ports) => new Cluster(ports)),
  (cluster) =>
    Effect.andThen(
      Effect.forEach(numbers, (number) => cluster.end(number, "SIGKILL")),
      Effect.sync(() => rmSync(cluster.directory, { recursive: true, force: true }))
    )
)

export const until = (condition: () => boolean): Effect.Effect<unknown> =>
  Effect.repeat(Effect.sync(condition), { schedule: Schedule.spaced(50), until: (holds) => holds })
