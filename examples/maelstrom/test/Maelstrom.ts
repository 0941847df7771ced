/**
 * A stand-in for Maelstrom: starts the node processes, routes their messages, and validates them as strictly.
 *
 * `violations` records every line that is not a message, has a forged sender or an unknown destination, or replies to a
 * client with unknown fields. Messages between nodes are lost, delayed and duplicated by a seeded generator. As in
 * Maelstrom, client messages are not.
 */
import { Data, Effect, Option, Scope } from "effect"
import * as Child from "../../../test/fixtures/Child.ts"
import { programOf } from "../../../test/fixtures/programs.ts"
import { SeededRandom } from "../../../test/fixtures/SeededRandom.ts"
import { Lines } from "../src/Lines.ts"
import * as Message from "../src/Message.ts"

const program = programOf("maelstrom")

/** The startup timeout for a node on a busy machine, in milliseconds. */
export const startTime = 20_000

/** An error that guarantees that the request did not happen and never will. */
export class Definite extends Data.TaggedError("Definite")<{ readonly code: number; readonly text: unknown }> {}

/** An unknown outcome: an indefinite error or a timeout. */
export class Indefinite extends Data.TaggedError("Indefinite")<{ readonly code: number }> {}

/** Maelstrom's definite error codes. */
const definite: ReadonlyArray<unknown> = [1, 10, 11, 12, 14, 20, 21, 22, 30]

/** The allowed fields of each reply type. An error may have any fields. */
const fields: Readonly<Record<string, ReadonlyArray<string>>> = {
  init_ok: ["in_reply_to", "type"],
  read_ok: ["in_reply_to", "type", "value"],
  write_ok: ["in_reply_to", "type"],
  cas_ok: ["in_reply_to", "type"]
}

const count = (counts: Map<unknown, number>, what: unknown) => counts.set(what, (counts.get(what) ?? 0) + 1)

type Answered = (body: Message.Body) => void

export class Maelstrom {
  readonly ids: ReadonlyArray<string>
  readonly random: SeededRandom
  /** The lines that Maelstrom would have rejected. */
  readonly violations: Array<string> = []
  /** The nodes' stderr, shown when a test fails. */
  readonly stderr: Array<string> = []
  /** The number of messages between nodes, by type. */
  readonly delivered = new Map<unknown, number>()
  /** The number of error replies to clients, by code. */
  readonly codes = new Map<unknown, number>()
  /** The percentage of messages between nodes that are lost. */
  loss = 0
  /** The percentage of messages between nodes that are duplicated. */
  duplication = 0
  /** The maximum delay of a message between nodes, in milliseconds. */
  delay = 0
  /** The node that last sent a message as leader, and its term. */
  leader = { id: "", term: 0 }
  readonly #cuts = new Set<string>()
  readonly #args: ReadonlyArray<string>
  readonly #scope: Scope.Scope
  readonly #children = new Map<string, Child.Child>()
  readonly #waiting = new Map<string, Answered>()
  #lastId = 0

  private constructor(seed: number, ids: ReadonlyArray<string>, args: ReadonlyArray<string>, scope: Scope.Scope) {
    this.random = new SeededRandom(seed)
    this.ids = ids
    this.#args = args
    this.#scope = scope
  }

  /** Creates an empty network. Its nodes are stopped when the scope closes. */
  static make(options: {
    readonly seed: number
    readonly ids: ReadonlyArray<string>
    readonly args?: ReadonlyArray<string>
  }): Effect.Effect<Maelstrom, never, Scope.Scope> {
    return Effect.map(Effect.scope, (scope) => new Maelstrom(options.seed, options.ids, options.args ?? [], scope))
  }

  /** Starts a node without sending `init`. */
  launch(id: string): Effect.Effect<Child.Child> {
    const started = Scope.provide(Child.start(process.execPath, [program, ...this.#args]), this.#scope)
    return Effect.map(started, (child) => {
      const lines = new Lines()
      const { stderr, stdout } = child.process
      stdout.on("data", (text: string) => lines.push(Buffer.from(text), (line) => this.#receive(id, line)))
      stderr.on("data", (text: string) => void this.stderr.push(`${id}: ${text}`))
      this.#children.set(id, child)
      return child
    })
  }

  /** Starts a node and waits until it is ready. */
  start(id: string): Effect.Effect<void> {
    const init = this.request("c0", id, { type: "init", node_id: id, node_ids: this.ids }, startTime)
    return this.launch(id).pipe(Effect.flatMap((child) => child.whileRunning(init)), Effect.asVoid, Effect.orDie)
  }

  get startAll(): Effect.Effect<void> {
    return Effect.forEach(this.ids, (id) => this.start(id), { concurrency: "unbounded", discard: true })
  }

  /** Kills a node and waits until it exits. */
  kill(id: string): Effect.Effect<void> {
    return Effect.suspend(() => {
      const child = this.#children.get(id)
      this.#children.delete(id)
      return child === undefined ? Effect.void : Effect.asVoid(child.stop("SIGKILL"))
    })
  }

  /** Closes a node's stdin and returns how it has ended. */
  closeInput(id: string): Effect.Effect<Child.Ending> {
    return Effect.suspend(() => {
      const child = this.#children.get(id)
      this.#children.delete(id)
      child?.process.stdin.end()
      return child?.exited ?? Effect.die(new Error(`${id} is not running`))
    })
  }

  /** Runs an effect that needs the running nodes. Dies with the output of a node that ends meanwhile. */
  whileRunning<A>(effect: Effect.Effect<A>): Effect.Effect<A> {
    return Effect.suspend(() => Child.whileAllRunning([...this.#children.values()], effect))
  }

  /** The nodes that exited unexpectedly. */
  get ended(): ReadonlyArray<string> {
    return [...this.#children].filter(([, child]) => !child.isRunning()).map(([id]) => id)
  }

  /** Drops all further messages from `from` to `to`. */
  cut(from: string, to: string): void {
    this.#cuts.add(`${from} ${to}`)
  }

  /** Partitions a node in both directions. */
  isolate(id: string): void {
    for (const other of this.ids) {
      this.cut(id, other)
      this.cut(other, id)
    }
  }

  heal(): void {
    this.#cuts.clear()
    this.loss = 0
    this.duplication = 0
    this.delay = 0
  }

  /** Sends one client request like Maelstrom does, but with a slightly longer timeout. */
  request(client: string, node: string, body: Message.Body, timeout = 1500) {
    return Effect.callback<Message.Body>((resume) => {
      const id = ++this.#lastId
      const name = `${client} ${id}`
      this.#waiting.set(name, (reply) => resume(Effect.succeed(reply)))
      this.write(node, Message.print({ src: client, dest: node, body: { ...body, msg_id: id } }))
      return Effect.sync(() => this.#waiting.delete(name))
    }).pipe(
      Effect.timeoutOption(timeout),
      Effect.flatMap((reply) => {
        if (Option.isNone(reply)) return Effect.fail(new Indefinite({ code: 0 }))
        const { code, text, type } = reply.value
        if (type !== "error") return Effect.succeed(reply.value)
        return Effect.fail(
          definite.includes(code) ? new Definite({ code: Number(code), text }) : new Indefinite({ code: Number(code) })
        )
      })
    )
  }

  /** Writes an arbitrary line to a node. */
  write(node: string, line: string): void {
    this.#children.get(node)?.process.stdin.write(`${line}\n`)
  }

  #receive(id: string, line: string): void {
    const message = Message.parse(line)
    if (message === undefined || message.src !== id) return void this.violations.push(`${id} sent: ${line}`)
    if (this.ids.includes(message.dest)) return this.#route(message)
    const { in_reply_to, type } = message.body
    const known = typeof type === "string" ? fields[type] : undefined
    const isKnown = type === "error" || known?.join() === Object.keys(message.body).sort().join()
    if (!/^c\d+$/.test(message.dest) || !isKnown) this.violations.push(`${id} sent: ${line}`)
    if (type === "error") count(this.codes, message.body["code"])
    const name = `${message.dest} ${in_reply_to}`
    const answered = this.#waiting.get(name)
    this.#waiting.delete(name)
    answered?.(message.body)
  }

  #route(message: Message.Message): void {
    this.#observe(message)
    if (this.random.between(0, 100) < this.loss) return
    const copies = this.random.between(0, 100) < this.duplication ? 2 : 1
    for (let copy = 0; copy < copies; copy++) this.#dispatch(message, this.random.between(0, this.delay + 1))
  }

  #dispatch(message: Message.Message, delay: number): void {
    const arrive = () => {
      if (this.#cuts.has(`${message.src} ${message.dest}`)) return
      this.write(message.dest, Message.print(message))
    }
    if (delay === 0) arrive()
    else setTimeout(arrive, delay)
  }

  #observe({ body, src }: Message.Message): void {
    count(this.delivered, body["type"])
    const { _tag, term }: { readonly _tag?: unknown; readonly term?: unknown } = Object(body["message"])
    if (_tag === "AppendEntries" && typeof term === "number" && term >= this.leader.term) {
      this.leader = { id: src, term }
    }
  }
}
