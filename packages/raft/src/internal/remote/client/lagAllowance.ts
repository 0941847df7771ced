/**
 * Extends a timeout that expired while the client's own process was busy.
 *
 * The member's answer may then be waiting in the socket. Giving up would start a handshake with another member, and
 * many clients in one process would keep it too busy to finish any.
 */

/** A timer that fires more than this many milliseconds late shows that the process was busy. */
const maxLag = 250

/** The length of one extension, in milliseconds. */
const extension = 500

/** Enough turns of the event loop for a handshake. A process that is always busy still fails over. */
const maxExtensions = 4

export class LagAllowance {
  readonly #end: number
  #extensions = 0

  /** No extension lasts beyond `end`. */
  constructor(end: number) {
    this.#end = end
  }

  /** How many more milliseconds to wait, after a timer that was due at `due` has fired at `now`. May be 0. */
  grant(due: number, now: number): number {
    if (now - due <= maxLag || this.#extensions >= maxExtensions || now + extension > this.#end) return 0
    this.#extensions++
    return extension
  }
}
