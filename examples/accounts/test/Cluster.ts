/** Three node processes of the example, on free ports and in a temporary directory. */
import { Effect, type Scope } from "effect"
import { cpSync } from "node:fs"
import { join } from "node:path"
import * as Child from "../../../test/fixtures/Child.ts"
import { eventually } from "../../../test/fixtures/eventually.ts"
import { freePorts } from "../../../test/fixtures/freePorts.ts"
import { programOf } from "../../../test/fixtures/programs.ts"
import { temporaryDirectory } from "../../../test/fixtures/temporaryDirectory.ts"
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
  readonly directory: string
  /** Every process that has been started. */
  readonly #started: Array<Child.Child> = []
  readonly #running = new Map<number, Child.Child>()

  constructor(ports: ReadonlyArray<number>, directory: string) {
    this.#ports = ports
    this.directory = directory
  }

  /** The complete lines that the nodes have printed. */
  get output(): ReadonlyArray<string> {
    const streams = this.#started.flatMap((child) => [child.stdout(), child.stderr()])
    return streams.flatMap((text) => text.split("\n").slice(0, -1))
  }

  get urls(): ReadonlyArray<string> {
    return numbers.map((number) => `http://127.0.0.1:${this.#ports[number + 2]}`)
  }

  /** The transfers whose receipt a node has logged. */
  get receipts(): ReadonlySet<string> {
    return new Set(this.output.flatMap((line) => /receipt for transfer ([\w-]+)/.exec(line)?.[1] ?? []))
  }

  /** Starts a node of the example, or the program of a released version. */
  start(number: number, file = program, variables: NodeJS.ProcessEnv = {}): Effect.Effect<void, never, Scope.Scope> {
    const id = `n${number}`
    const members = numbers.map((each) => `n${each}=127.0.0.1:${this.#ports[each - 1]}`).join()
    const listen = `127.0.0.1:${this.#ports[number - 1]}`
    const started = Child.start(process.execPath, [file], {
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
    return Effect.map(started, (child) => {
      this.#started.push(child)
      this.#running.set(number, child)
    })
  }

  /** Stops a process and returns how it has ended. */
  end(number: number, signal: NodeJS.Signals): Effect.Effect<Child.Ending> {
    return Effect.suspend(() => {
      const child = this.#running.get(number)
      this.#running.delete(number)
      return child?.stop(signal) ?? Effect.die(new Error(`n${number} is not running`))
    })
  }

  /** Runs an effect that needs the running nodes. Dies with the output of a node that ends meanwhile. */
  whileRunning<A>(effect: Effect.Effect<A>): Effect.Effect<A> {
    return Effect.suspend(() => Child.whileAllRunning([...this.#running.values()], effect))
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
    const isReady = Effect.map(this.request(number, "GET", "/ready"), ({ status }) => status === 200)
    return this.whileRunning(eventually(`n${number} is ready`, isReady, { every: 50 }))
  }
}

export const cluster = Effect.zipWith(freePorts(6), temporaryDirectory, (ports, path) => new Cluster(ports, path))
