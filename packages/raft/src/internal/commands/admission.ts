/**
 * Decides whether a command may come into the log.
 *
 * Each command passes here: those of callers on this node, those of clients, and on the leader also those that other
 * nodes have forwarded. In the log, a command that some member cannot apply would stop that member. One that is too
 * large for a disk or for a message would stop the cluster.
 */
import { Busy } from "../../RaftError.ts"
import type { CommandCheck, OtherMember, StateMachine } from "../../StateMachine.ts"

export interface Options {
  readonly maxCommandBytes: number
  readonly checkFor: StateMachine["Service"]["checkFor"]
  /** What the other members have told of themselves. The array is another one after each change. */
  readonly others: () => ReadonlyArray<OtherMember>
  /** Called with each reason for which a command is refused until members have changed. */
  readonly onBusy: (reason: string) => void
}

/** `Busy` says that the command cannot come into the log now. Any other error says that it never can. */
export type Refusal = Busy | RangeError | TypeError

/** How long a caller is asked to wait for members that run another release, in milliseconds. */
const retryAfter = 1000

export class Admission {
  private readonly options: Options
  private others: ReturnType<Options["others"]> | undefined
  private newest: CommandCheck | undefined

  constructor(options: Options) {
    this.options = options
  }

  /** The check for the members of this moment. It is another object after each change of them. */
  get check(): CommandCheck | undefined {
    const others = this.options.others()
    if (others !== this.others) {
      this.others = others
      this.newest = this.options.checkFor?.(others)
    }
    return this.newest
  }

  /**
   * Returns why a command of so many bytes may not come into the log; undefined if it may. `isKnown` says that a node
   * with a door has encoded or checked it.
   */
  refusalOf(command: Uint8Array | string, bytes: number, isKnown: boolean): Refusal | undefined {
    const { maxCommandBytes, onBusy } = this.options
    if (bytes > maxCommandBytes) {
      return new RangeError(`a command of ${bytes} bytes exceeds maxCommandBytes, which is ${maxCommandBytes} here`)
    }
    const { check } = this
    if (check === undefined || (isKnown && check.isUniform)) return undefined
    const obstacle = check.obstacle(command)
    if (obstacle === undefined) return undefined
    if (obstacle.isFinal === true) return new TypeError(obstacle.reason)
    onBusy(obstacle.reason)
    return new Busy({ retryAfter, reason: obstacle.reason })
  }

  /** Whether all known commands of up to so many bytes may come into the log. */
  isOpenFor(bytes: number): boolean {
    return bytes <= this.options.maxCommandBytes && this.check?.isUniform !== false
  }
}
