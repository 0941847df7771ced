import { assert, describe, it } from "@effect/vitest"
import * as Entries from "effect-raft/Entries"
import * as Exit from "effect/Exit"
import {
  decode,
  encode,
  type ForwardingMessage,
  type LeaderResponse
} from "../src/internal/commands/forwarding/forwardingMessages.ts"
import { ForwardReceiver } from "../src/internal/commands/forwarding/forwardReceiver.ts"
import {
  type ForwardedCommand,
  ForwardSender,
  type Receiver
} from "../src/internal/commands/forwarding/forwardSender.ts"
import { read } from "../src/internal/commands/sessions/deduplicate.ts"
import { SessionTable } from "../src/internal/commands/sessions/sessionTable.ts"
import { Chance } from "./Chance.ts"
import { collectGarbage } from "./collectGarbage.ts"
import { openDoor } from "./OpenDoor.ts"

const push = (delivery: ForwardSender, payload: Uint8Array, receiver: Receiver): ForwardedCommand => {
  const command = { payload, receiver, isSent: false }
  delivery.push(command)
  return command
}

type Row = readonly [term: number, bytes: Uint8Array]

const textOf = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)

const entriesOf = (rows: ReadonlyArray<Row>, first: number): Entries.Entries => {
  const pieces = rows.map(([term, bytes], place): Entries.Entries => (
    { first: first + place, runs: [{ start: first + place, term }], bytes, ends: [bytes.length] }
  ))
  const [one, ...others] = pieces
  if (one === undefined) throw new Error("there are no entries")
  return Entries.concat([one, ...others])
}

/** A node: it applies the committed part of the log in its own time. */
class Node {
  readonly ledger = new SessionTable()
  readonly counted: Array<string> = []
  done = 0
  readonly delivery: ForwardSender | undefined

  constructor(deliveryOf?: (ledger: SessionTable) => ForwardSender) {
    this.delivery = deliveryOf?.(this.ledger)
  }

  apply(log: ReadonlyArray<Row>, to: number): void {
    if (to <= this.done) return
    const { commands, sent } = read(entriesOf(log.slice(this.done, to), this.done + 1), this.ledger, false)
    this.done = to
    for (const { payload } of commands.toArray()) this.counted.push(textOf(payload))
    for (const { count, number, offset: place, session } of sent) {
      for (let each = 0; each < count; each++) {
        this.delivery?.applied(session, number + each, Exit.succeed(textOf(commands.get(place + each).payload)))
      }
    }
    this.delivery?.release()
  }
}

/**
 * One sender and leaders that follow each other, without an engine: a log, of which a new leader keeps what is
 * committed and perhaps more. Notes are lost, repeated and late.
 */
class World {
  readonly chance: Chance
  now = 0
  term = 1
  log: Array<Row> = [[1, Uint8Array.of(Entries.Kind.noop)]]
  since = 1
  committed = 0
  readonly sender: Node
  readonly leaders = [new Node(), new Node()]
  private readonly intakes: ReadonlyArray<ForwardReceiver>
  private handle = 0
  private keys = 0
  private readonly way: Array<{ readonly at: number; readonly deliver: () => void }> = []
  readonly asked: Array<string> = []
  readonly told = new Map<string, string>()
  private readonly open = new Map<string, ForwardedCommand>()
  /** Until the end, the network and the leader are in a bad state. */
  isCalm = false

  constructor(seed: number) {
    this.chance = new Chance(seed)
    this.sender = new Node((ledger) =>
      new ForwardSender({
        sessionTable: ledger,
        generateKey: () => Uint8Array.of(0, 0, 0, 0, 0, 0, 0, ++this.keys),
        send: (_, message) => this.send(message, (copy) => this.intake.receive("a", copy)),
        retransmitTimeout: 20,
        maxMessageBytes: 40,
        maxEntriesPerMessage: 2
      })
    )
    this.intakes = this.leaders.map((leader) => this.intakeOf(leader))
  }

  /** A node that leads again has the intake of its last term. */
  private get intake(): ForwardReceiver {
    return this.intakes[this.term % 2] ?? assert.fail("there is no leader")
  }

  get leader(): Node {
    return this.leaders[this.term % 2] ?? this.sender
  }

  private get delivery(): ForwardSender {
    return this.sender.delivery ?? assert.fail()
  }

  private intakeOf({ ledger }: Node): ForwardReceiver {
    return new ForwardReceiver({
      id: "leader",
      sessionTable: ledger,
      nextHandle: () => ++this.handle,
      maxBytes: 1000,
      maxBatchBytes: 100,
      maxBatchEntries: 4,
      pause: 5,
      admission: openDoor(),
      checksCommands: () => true,
      respond: (_, answer) => {
        const { term } = this
        this.send(answer, (copy) => this.delivery.onResponse(`leader ${term}`, this.now, copy as LeaderResponse))
      }
    })
  }

  /** Whatever arrives was encoded and decoded. */
  private send(message: ForwardingMessage, receive: (copy: ForwardingMessage) => void): boolean {
    if (!this.isCalm && this.chance.between(0, 9) === 0) return false
    const bytes = encode(message)
    const copies = this.isCalm ? 1 : this.chance.pick([0, 1, 1, 1, 2])
    for (let copy = 0; copy < copies; copy++) {
      const late = this.isCalm ? 1 : this.chance.between(0, 30)
      this.way.push({ at: this.now + late, deliver: () => receive(decode(bytes) ?? assert.fail("it is damaged")) })
    }
    return true
  }

  ask(): void {
    const name = `${this.asked.length}`
    this.asked.push(name)
    const command = push(this.delivery, new TextEncoder().encode(name), (exit) => {
      this.told.set(name, Exit.isSuccess(exit) ? String(exit.value) : "lost")
      this.open.delete(name)
    })
    this.open.set(name, command)
  }

  /** A caller gives up. */
  giveUp(): void {
    const [name, command] = [...this.open][this.chance.between(0, this.open.size)] ?? []
    if (name === undefined || command === undefined) return
    command.receiver = undefined
    this.told.set(name, command.isSent ? "given up" : "not sent")
    this.open.delete(name)
  }

  elect(): void {
    this.term++
    this.log = this.log.slice(0, this.chance.between(this.committed, this.log.length + 1))
    this.log.push([this.term, Uint8Array.of(Entries.Kind.noop)])
    this.since = this.log.length
    this.intakes[(this.term + 1) % 2]?.collect(this.now, { isLeader: false, term: undefined, time: undefined })
  }

  /** The engine takes what the leader is to add, or refuses it. */
  private decide(batch: number): void {
    if (!this.isCalm && this.chance.between(0, 5) === 0) return void this.intake.rejected()
    const { bytes, ends } = this.intake.entries(batch) ?? assert.fail("the batch is lost")
    ends.forEach((end, place) => this.log.push([this.term, bytes.slice(ends[place - 1] ?? 0, end)]))
    this.intake.accepted()
  }

  tick(): void {
    this.now += this.chance.between(1, 5)
    const due = this.way.filter(({ at }) => at <= this.now)
    for (const each of due) this.way.splice(this.way.indexOf(each), 1)
    for (const each of due) each.deliver()
    this.delivery.flush(this.now, { id: `leader ${this.term}`, term: this.term })
    const ready = this.leader.done >= this.since ? this.term : undefined
    const input = this.intake.collect(this.now, { isLeader: true, term: ready, time: undefined })
    if (input?._tag === "Propose") this.decide(input.batch)
    this.committed = this.chance.between(this.committed, this.log.length + 1)
    for (const node of [this.sender, ...this.leaders]) {
      node.apply(this.log, this.chance.between(node.done, this.committed + 1))
    }
  }
}

const seeds = Number(process.env["SEEDS"] ?? 100)

const run = (seed: number): World => {
  const world = new World(seed)
  for (let turn = 0; turn < 150; turn++) {
    for (let count = world.chance.between(0, 3); count > 0; count--) world.ask()
    if (world.chance.between(0, 9) === 0) world.giveUp()
    if (world.chance.between(0, 19) === 0) world.elect()
    world.tick()
  }
  world.isCalm = true
  world.ask()
  for (let turn = 0; turn < 2000 && world.told.size < world.asked.length; turn++) world.tick()
  return world
}

describe("the commands of a session", () => {
  it("count once and in order, whatever leaders and the network do", () => {
    let [copies, entries, given] = [0, 0, 0]
    for (let seed = 1; seed <= seeds; seed++) {
      const { asked, log, sender, told } = run(seed)
      const counted = sender.counted.map(Number)
      assert.deepStrictEqual(counted, [...new Set(counted)].sort((left, right) => left - right), `seed ${seed}`)
      assert.strictEqual(told.size, asked.length, `seed ${seed}: every caller is told something`)
      for (const [name, reply] of told) {
        if (reply === "not sent") assert.notInclude(counted, Number(name))
        else if (reply !== "given up") {
          assert.strictEqual(reply, name)
          assert.include(counted, Number(name))
        } else given++
      }
      entries += log.length
      copies += log.length - new Set(log.map(([, bytes]) => bytes.join())).size
    }
    assert.isAbove(given, 100, "callers gave up")
    assert.isBelow(copies / entries, 0.1, "the log has few copies")
  })
})

/** A sender alone, with a leader that only takes notes of what it gets. */
const alone = () => {
  const sent: Array<ForwardingMessage> = []
  const network = { isUp: true }
  const ledger = new SessionTable()
  let keys = 0
  const delivery = new ForwardSender({
    sessionTable: ledger,
    generateKey: () => Uint8Array.of(0, 0, 0, 0, 0, 0, 0, ++keys),
    send: (_, message) => network.isUp && sent.push(message) > 0,
    retransmitTimeout: 20,
    maxMessageBytes: 40,
    maxEntriesPerMessage: 100
  })
  /** The numbers in the messages that were sent since the last call. */
  const numbers = () =>
    sent.splice(0).map((message) => message._tag === "Commands" ? [message.first, message.last] : message._tag)
  return { ledger, network, numbers, delivery, sent }
}

/** A sender whose session is in the log. */
const ready = () => {
  const sender = alone()
  sender.ledger.admit(1, { key: Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 1) })
  return sender
}

it("a sender sleeps when nobody waits, and is as quick as ever after a slow leader", () => {
  const { delivery, sent } = ready()
  const target = { id: "n1", term: 1 }
  push(delivery, Uint8Array.of(1), () => {})
  for (const [now, deadline] of [[0, 20], [20, 60], [60, 140]] as const) {
    delivery.flush(now, target)
    assert.strictEqual(delivery.deadline, deadline)
  }
  const last = sent.at(-1)
  const round = last?._tag === "Commands" ? last.round : assert.fail("nothing was sent")
  delivery.onResponse("n1", 100, { _tag: "Taken", session: 1, round, next: 2 })
  assert.strictEqual(delivery.deadline, Number.POSITIVE_INFINITY)

  const command = push(delivery, Uint8Array.of(2), () => {})
  delivery.flush(100, target)
  assert.strictEqual(delivery.deadline, 120)
  command.receiver = undefined
  delivery.applied(1, 1, Exit.succeed(1))
  delivery.flush(120, target)
  assert.strictEqual(delivery.deadline, Number.POSITIVE_INFINITY)

  push(delivery, Uint8Array.of(3), () => {})
  delivery.flush(500, target)
  assert.strictEqual(delivery.deadline, 520)
})

it("a sender keeps nothing of commands that nobody waits for, although none is applied", () => {
  const { delivery, sent } = ready()
  const target = { id: "n1", term: 1 }
  const comeAndGo = (): void => {
    const command = push(delivery, Uint8Array.of(1), () => {})
    delivery.flush(0, target)
    const message = sent.pop()
    if (message?._tag !== "Commands") return assert.fail("nothing was sent")
    delivery.onResponse("n1", 0, { _tag: "Taken", session: 1, round: message.round, next: message.last + 1 })
    command.receiver = undefined
    delivery.flush(0, target)
  }
  comeAndGo()
  collectGarbage()
  const before = process.memoryUsage().heapUsed
  for (let count = 0; count < 4000; count++) comeAndGo()
  collectGarbage()
  assert.isBelow(process.memoryUsage().heapUsed - before, 512 * 1024)

  // The leader has all of them. A new one may have lost them, so they are withdrawn there.
  push(delivery, Uint8Array.of(1), () => {})
  delivery.flush(0, target)
  assert.deepInclude(sent.pop(), { first: 4002, last: 4002 })
  delivery.flush(0, { id: "n2", term: 2 })
  const again = sent.pop()
  assert.deepInclude(again, { first: 1, last: 4002 })
  assert.lengthOf(again?._tag === "Commands" ? again.ends : [], 2)
})

it("a sender whose session is forgotten begins a new one, and says what it does not know", () => {
  const { ledger, delivery, sent } = alone()
  const told: Array<string> = []
  const add = (name: string) =>
    push(delivery, new TextEncoder().encode(name), (exit) => told.push(`${name} ${Exit.isSuccess(exit)}`))
  const target = { id: "n1", term: 1 }
  add("a")
  for (const index of [1, 2]) {
    delivery.flush(0, target)
    assert.deepStrictEqual(sent.pop(), { _tag: "Open", key: Uint8Array.of(0, 0, 0, 0, 0, 0, 0, index) })
    ledger.admit(index, { key: Uint8Array.of(0, 0, 0, 0, 0, 0, 0, index) })
    delivery.flush(0, target)
    const message = sent.pop()
    assert.deepInclude(message, { _tag: "Commands", session: index, first: 1 })
    if (index === 2) break
    add("b")
    ledger.restore(undefined)
    delivery.release()
    assert.deepStrictEqual(told, ["a false"])
  }
})

describe("a sender", () => {
  const target = { id: "n1", term: 1 }

  it("asks for its session until the log has it, less and less often", () => {
    const { ledger, numbers, delivery } = alone()
    push(delivery, Uint8Array.of(1), () => {})
    for (const now of [0, 19, 20, 59]) delivery.flush(now, target)
    assert.deepStrictEqual(numbers(), ["Open", "Open"])
    delivery.flush(60, target)
    assert.deepStrictEqual(numbers(), ["Open"])
    ledger.admit(1, { key: Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 1) })
    delivery.flush(61, target)
    assert.deepStrictEqual(numbers(), [[1, 1]])
  })

  it("divides its commands among messages, and sends a large one alone", () => {
    const { numbers, delivery } = ready()
    for (const size of [10, 10, 30, 100, 1]) push(delivery, new Uint8Array(size), () => {})
    delivery.flush(0, target)
    assert.deepStrictEqual(numbers(), [[1, 2], [3, 3], [4, 4], [5, 5]])
  })

  it("tells each caller the reply of its own command, and only once", () => {
    const { ledger, delivery } = ready()
    const told: Array<unknown> = []
    push(delivery, Uint8Array.of(1), (exit, index) => told.push([exit, index]))
    delivery.flush(0, target)
    delivery.applied(7, 1, Exit.succeed("of another session"), 2)
    ledger.admit(3, { numbered: { session: 1, number: 1 }, command: Uint8Array.of(1) })
    delivery.applied(1, 1, Exit.succeed("its own"), 3)
    delivery.release()
    assert.deepStrictEqual(told, [[Exit.succeed("its own"), 3]])
  })

  it("knows that a command which it could not send is in no log", () => {
    const { delivery, network } = ready()
    const command = push(delivery, Uint8Array.of(1), () => {})
    for (const isUp of [false, true]) {
      network.isUp = isUp
      delivery.flush(0, target)
      assert.strictEqual(command.isSent, isUp)
    }
  })

  it("sends at once what it could not send before", () => {
    const { network, numbers, delivery } = ready()
    push(delivery, Uint8Array.of(1), () => {})
    network.isUp = false
    delivery.flush(0, target)
    network.isUp = true
    delivery.flush(1, target)
    assert.deepStrictEqual(numbers(), [[1, 1]])
  })

  it("knows whether the leader has all of its commands", () => {
    const { delivery, sent } = ready()
    assert.isTrue(delivery.isAcknowledgedIn(1))
    push(delivery, Uint8Array.of(1), () => {})
    delivery.flush(0, target)
    assert.isFalse(delivery.isAcknowledgedIn(1))
    const round = sent[0]?._tag === "Commands" ? sent[0].round : assert.fail("nothing was sent")
    delivery.onResponse("n1", 0, { _tag: "Taken", session: 1, round, next: 2 })
    assert.deepStrictEqual([1, 2].map((term) => delivery.isAcknowledgedIn(term)), [true, false])
    push(delivery, Uint8Array.of(2), () => {})
    assert.isFalse(delivery.isAcknowledgedIn(1))
  })

  it("sleeps while it has to wait, and when nobody waits any more", () => {
    const { network, delivery, sent } = ready()
    const command = push(delivery, Uint8Array.of(1), () => {})
    network.isUp = false
    delivery.flush(0, target)
    assert.strictEqual(delivery.deadline, 20)
    network.isUp = true
    delivery.flush(1, target)
    const round = sent[0]?._tag === "Commands" ? sent[0].round : assert.fail("nothing was sent")
    delivery.onResponse("n1", 0, { _tag: "Wanted", session: 1, round, next: 1, pause: 50 })
    command.receiver = undefined
    delivery.flush(10, target)
    assert.strictEqual(delivery.deadline, Number.POSITIVE_INFINITY)
  })

  it("repeats a lost command in time, however many follow it", () => {
    const { numbers, delivery } = ready()
    for (const now of [0, 10, 19, 20]) {
      push(delivery, Uint8Array.of(1), () => {})
      delivery.flush(now, target)
    }
    assert.deepStrictEqual(numbers().slice(0, 4), [[1, 1], [2, 2], [3, 3], [1, 4]])
  })

  it("repeats what the leader has not taken yet, although it has the commands before", () => {
    const { numbers, delivery, sent } = ready()
    for (let count = 0; count < 2; count++) push(delivery, new Uint8Array(30), () => {})
    delivery.flush(0, target)
    const round = sent[0]?._tag === "Commands" ? sent[0].round : assert.fail("nothing was sent")
    delivery.onResponse("n1", 5, { _tag: "Taken", session: 1, round, next: 2 })
    assert.strictEqual(delivery.deadline, 25)
    delivery.flush(25, target)
    assert.deepStrictEqual(numbers().slice(0, 2), [[1, 1], [2, 2]])
  })

  it("gives a busy leader the time that it asks for", () => {
    const { numbers, delivery, sent } = ready()
    push(delivery, Uint8Array.of(1), () => {})
    delivery.flush(0, target)
    const round = sent[0]?._tag === "Commands" ? sent[0].round : assert.fail("nothing was sent")
    delivery.onResponse("n1", 0, { _tag: "Wanted", session: 1, round, next: 1, pause: 50 })
    assert.strictEqual(delivery.deadline, 50)
    for (const now of [10, 49, 50]) delivery.flush(now, target)
    assert.deepStrictEqual(numbers(), [[1, 1], [1, 1]])
    assert.strictEqual(delivery.deadline, 70)
  })

  it("turns to a new leader at once, and does not treat it as slow or busy", () => {
    const { numbers, delivery, sent } = ready()
    push(delivery, Uint8Array.of(1), () => {})
    for (const now of [0, 20, 60]) delivery.flush(now, target)
    const last = sent.at(-1)
    const round = last?._tag === "Commands" ? last.round : assert.fail("nothing was sent")
    delivery.onResponse("n1", 61, { _tag: "Wanted", session: 1, round, next: 1, pause: 5000 })
    delivery.flush(62, target)
    assert.deepStrictEqual(numbers(), [[1, 1], [1, 1], [1, 1]])

    delivery.flush(63, { id: "n2", term: 2 })
    assert.deepStrictEqual([numbers(), delivery.deadline], [[[1, 1]], 83])
  })

  it("believes only the leader of this term that its commands are in the log", () => {
    const { numbers, delivery, sent } = ready()
    push(delivery, Uint8Array.of(1), () => {})
    const roundIn = (term: number, id = "n1") => {
      delivery.flush(0, { id, term })
      const message = sent.at(-1)
      return message?._tag === "Commands" ? message.round : assert.fail("nothing was sent")
    }
    const [first, , third] = [roundIn(1), roundIn(2, "n2"), roundIn(3)]
    const taken = { _tag: "Taken", session: 1, next: 2 } as const
    delivery.onResponse("n1", 0, { ...taken, round: first })
    delivery.onResponse("n2", 0, { ...taken, round: third })
    delivery.onResponse("n1", 0, { ...taken, session: 2, round: third })
    assert.strictEqual(delivery.deadline, 20)
    delivery.onResponse("n1", 0, { ...taken, round: third })
    assert.strictEqual(delivery.deadline, Number.POSITIVE_INFINITY)
    assert.lengthOf(numbers(), 3)
  })
})
