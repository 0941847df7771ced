/** What the typed services report about each command and each advance of the time, for a sole member's receipts. */
import type { Index, Term } from "../../engine/data/LogPosition.ts"

/** A command's handler, or the `onDue` functions of a node. All numbers are checksums. */
export interface Producer {
  readonly label: string
  /** Results are compared only if they have the same key. It stands for the handler, and for the checksum functions. */
  readonly key: number
  readonly stateForm: number
  readonly replyForm: number
  readonly source: number
}

/** An entry's effect on the application's services. */
export interface Result {
  readonly producer: Producer
  /** The services whose state the entry may have changed. */
  readonly services: ReadonlyArray<string>
  readonly isSealed: boolean
  /** The checksum of the change to the state. Undefined if a restart may change it, or it cannot be computed. */
  readonly change: number | undefined
  readonly hasFailed: boolean
  /** The checksum of the reply. For `onDue`, that of the IDs of the services that have changed. */
  readonly reply: number
  /** Whether there is a reply, and `reply` covers all of it. */
  readonly hasWholeReply: boolean
}

/** `now` is the cluster time of the entry. */
export interface ResultListener {
  onCommand(index: Index, term: Term, now: number, result: Result): void
  /** Called whenever an entry advances the time, if a service of the application has `due`. */
  onTime(index: Index, term: Term, now: number, result: Result): void
  /** Called after each batch of commands, before their replies are delivered. */
  flush(): void
}
