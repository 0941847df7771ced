/** Custom state machines for a stack of words: correct ones in many styles, and ones with a common mistake. */
import { Deferred, Effect, Stream } from "effect"
import * as StateMachine from "effect-raft/StateMachine"

type Machine = StateMachine.StateMachine["Service"]

const decode = (bytes: Uint8Array) => new TextDecoder().decode(bytes)
const encode = (text: string) => new TextEncoder().encode(text)
const overwrite = (bytes: Uint8Array) => void bytes.fill(0)
const transfer = ({ buffer }: Uint8Array) => void structuredClone(buffer, { transfer: [buffer as ArrayBuffer] })

/** Each half leaves the stack as it was, so a check at only the middle and the end sees no change. */
export const commands = () => ["pop", "a", "pop", "pop", "b", "c", "pop", "pop"].map(encode)

class Stack {
  words: Array<string> = []
  apply({ payload }: Pick<StateMachine.Command, "payload">): unknown {
    const word = decode(payload)
    return word === "pop" ? this.words.pop() ?? null : this.words.push(word)
  }
  read() {
    return this.words.join()
  }
  snapshot() {
    return encode(this.words.map((word) => `${word};`).join(""))
  }
  restore(bytes: Uint8Array) {
    this.words = decode(bytes).split(";").slice(0, -1)
  }
}

class DirectStack {
  readonly #stack = new Stack()
  readonly snapshot = Effect.sync(() => Stream.succeed(this.#stack.snapshot()))
  apply(commands: ReadonlyArray<StateMachine.Command>) {
    return Effect.sync(() => commands.map((command) => this.#stack.apply(command)))
  }
  read() {
    return Effect.sync(() => this.#stack.read())
  }
  restore<E>(chunks: Stream.Stream<Uint8Array, E>) {
    return Effect.map(Stream.runCollect(chunks), (all) => this.#stack.restore(Buffer.concat(all)))
  }
  keep() {
    const bytes = this.#stack.snapshot()
    return { form: "words", bytes: () => [bytes] }
  }
}

function* walk(words: ReadonlyArray<string>) {
  for (const word of words) yield encode(`${word};`)
}

function* inOneBuffer(bytes: Uint8Array) {
  const buffer = new Uint8Array(1)
  for (const byte of bytes) yield buffer.fill(byte)
}

const functionsOf = (stack: Stack) => ({
  apply: (command: StateMachine.Command) => stack.apply(command),
  read: () => stack.read(),
  snapshot: () => stack.snapshot(),
  restore: (bytes: Uint8Array) => stack.restore(bytes)
})

/** A stack from `make`, with some functions replaced. */
const made = (change: (stack: Stack) => object) => (): Machine => {
  const stack = new Stack()
  return StateMachine.make({ ...functionsOf(stack), ...change(stack) })
}

/** A stack that implements the service, with some members replaced. */
const direct = (change: (stack: Stack) => Partial<Machine>) => (): Machine => {
  const stack = new Stack()
  return { ...StateMachine.make(functionsOf(stack)), ...change(stack) }
}

const consumingPayloads = (consume: (bytes: Uint8Array) => void) =>
  made((stack) => ({
    apply: (command: StateMachine.Command) => {
      const reply = stack.apply(command)
      consume(command.payload)
      return reply
    }
  }))

const consumingChunks = (consume: (bytes: Uint8Array) => void) =>
  direct((stack) => ({
    restore: (chunks) =>
      Stream.runFold(chunks, () => "", (text, chunk) => {
        const longer = text + decode(chunk)
        consume(chunk)
        return longer
      }).pipe(Effect.map((text) => stack.restore(encode(text))))
  }))

/** A pop of an empty stack replies with something that the next push completes. */
const blocking = (wait: (word: Deferred.Deferred<string>) => unknown) =>
  made((stack) => {
    const waiting: Array<Deferred.Deferred<string>> = []
    return {
      apply: (command: StateMachine.Command) => {
        const reply = stack.apply(command)
        if (typeof reply === "number") {
          for (const each of waiting.splice(0)) Deferred.doneUnsafe(each, Effect.succeed(decode(command.payload)))
        }
        if (reply !== null) return reply
        const word = Deferred.makeUnsafe<string>()
        waiting.push(word)
        return wait(word)
      }
    }
  })

const applying = (apply: (run: () => unknown, stack: Stack) => unknown) =>
  made((stack) => ({ apply: (command: StateMachine.Command) => apply(() => stack.apply(command), stack) }))

export const correct: Record<string, () => Machine> = {
  "has plain functions": made(() => ({})),
  "applies batches": () => {
    const functions = functionsOf(new Stack())
    return StateMachine.makeBatched({ ...functions, apply: (commands) => commands.map(functions.apply) })
  },
  "is a class instance in `make`": () => StateMachine.make(new Stack()),
  "is a class instance with private fields": () => new DirectStack(),
  "is an object whose methods use `this`": () => {
    const machine = {
      ...StateMachine.noSnapshots,
      stack: new Stack(),
      isAgreed: false,
      apply(commands: ReadonlyArray<StateMachine.Command>) {
        return Effect.sync(() => commands.map((command) => this.isAgreed && this.stack.apply(command)))
      },
      read() {
        return Effect.sync(() => this.stack.read())
      },
      agree() {
        return Effect.sync(() => void (this.isAgreed = true))
      }
    }
    const snapshot = Effect.sync(() => Stream.succeed(machine.stack.snapshot()))
    const restore: Machine["restore"] = (chunks) =>
      Effect.map(Stream.runCollect(chunks), (all) => machine.stack.restore(Buffer.concat(all)))
    return Object.assign(machine, { snapshot, restore })
  },
  "overwrites its payloads": consumingPayloads(overwrite),
  "transfers its payloads": consumingPayloads(transfer),
  "overwrites the chunks that it restores": consumingChunks(overwrite),
  "transfers the chunks that it restores": consumingChunks(transfer),
  "refills one buffer for its snapshot": made((stack) => ({ snapshot: () => inOneBuffer(stack.snapshot()) })),
  "refills one buffer for its snapshot stream": direct((stack) => ({
    snapshot: Effect.sync(() => Stream.fromIterable(inOneBuffer(stack.snapshot()), { chunkSize: 1 }))
  })),
  "refills one buffer for `keep`": made((stack) => ({
    keep: () => {
      const bytes = encode(`[${stack.read()}] and an end`)
      return { form: "words", bytes: () => inOneBuffer(bytes) }
    }
  })),
  "walks a copy of its state": made((stack) => ({ snapshot: () => walk([...stack.words]) })),
  "walks its live state in a generator function": made((stack) => ({
    *snapshot() {
      yield* walk(stack.words)
    }
  })),
  "restores in an async function": made((stack) => ({
    restore: async (bytes: Uint8Array) => stack.restore(await Promise.resolve(bytes))
  })),
  "restores in an effect": made((stack) => ({
    restore: (bytes: Uint8Array) => Effect.sync(() => stack.restore(bytes))
  })),
  "awaits a promise inside the effect of `apply`": direct((stack) => ({
    apply: Effect.forEach((command) => Effect.promise(async () => stack.apply(await Promise.resolve(command))))
  })),
  "blocks a pop with a wrapped promise": blocking((word) => ({ word: Effect.runPromise(Deferred.await(word)) })),
  "replies with a promise of a finished command": applying((run) => Promise.resolve(run())),
  "applies after an `await`": applying((run) => Promise.resolve().then(run)),
  "returns an effect from the `apply` of `make`": applying(Effect.sync),
  "applies batches in an async function": () => {
    const functions = functionsOf(new Stack())
    return StateMachine.makeBatched({ ...functions, apply: async (commands) => commands.map(functions.apply) })
  },
  "returns an iterator over its live state": made((stack) => ({ snapshot: () => walk(stack.words) })),
  "replies with its live state": applying((run, stack) => (run(), stack.words)),
  "answers queries with its live state": made((stack) => ({ read: () => stack.words }))
}

const late = "finishes each command before `apply` returns"
const lazy = "snapshots the state at the time of the request, excluding later commands"

/** Each mistake, with the title of a case that must fail. */
export const mistaken: Record<string, readonly [title: string, make: () => Machine]> = {
  "applies in a promise that it drops": [late, applying((run) => void Promise.resolve().then(run))],
  "applies in a generator function": [
    late,
    applying(function*(run) {
      yield run()
    })
  ],
  "replies with promises from the effect of `apply`": [
    late,
    direct((stack) => ({ apply: (commands) => Effect.sync(() => commands.map(async (each) => stack.apply(each))) }))
  ],
  "streams its live state in one chunk": [
    lazy,
    direct((stack) => ({ snapshot: Effect.succeed(Stream.sync(() => stack.snapshot())) }))
  ],
  "streams its live state in several chunks": [
    lazy,
    direct((stack) => ({ snapshot: Effect.sync(() => Stream.fromIterable(walk(stack.words), { chunkSize: 1 })) }))
  ],
  "copies only the first chunk of its snapshot": [
    lazy,
    direct((stack) => ({
      snapshot: Effect.sync(() =>
        Stream.concat(
          Stream.fromIterable([...walk(stack.words.slice(0, 1))]),
          Stream.suspend(() => Stream.fromIterable(walk(stack.words.slice(1))))
        )
      )
    }))
  ]
}
