/**
 * Notices a payload with a key that its command has not been tried with, or with another kind of value under a key.
 * Such a payload often selects another branch, as a patch does.
 */

/** Only the start of a large payload is searched. */
const maxLength = 16 * 1024

/** A key counts as new until a trial is conclusive, at most this many times. A member's state may be stale. */
const maxAttempts = 16

const quote = 34

const isDigit = (code: number): boolean => code >= 48 && code <= 57

/** The first character of a value, except that all numbers are one kind. */
const kindAt = (json: string, at: number): number =>
  json[at] === "-" || isDigit(json.charCodeAt(at)) ? 0 : json.charCodeAt(at)

/** Returns whether `test` holds for the hash of a key and its kind. Digits are ignored, because a key may be an ID. */
const someKey = (json: string, test: (hash: number) => boolean): boolean => {
  for (let end = json.indexOf("\":"); end >= 0 && end < maxLength; end = json.indexOf("\":", end + 2)) {
    let hash = kindAt(json, end + 2)
    for (let at = end - 1; at >= 0 && json.charCodeAt(at) !== quote; at--) {
      if (!isDigit(json.charCodeAt(at))) hash = hash * 31 + json.charCodeAt(at) & 0x3fffffff
    }
    if (test(hash)) return true
  }
  return false
}

/** The keys of a record may be data, so a command remembers only this many. Later ones never count as new. */
const maxKeys = 512

/** The keys of one command. */
export class PayloadKeys {
  readonly #attempts = new Map<number, number>()
  readonly #isNew = (hash: number): boolean =>
    (this.#attempts.get(hash) ?? (this.#attempts.size < maxKeys ? 0 : maxAttempts)) < maxAttempts

  hasNew(json: string): boolean {
    return someKey(json, this.#isNew)
  }

  record(json: string, isConclusive: boolean): void {
    const hashes = new Set<number>()
    someKey(json, (hash) => {
      hashes.add(hash)
      return false
    })
    for (const hash of hashes) {
      if (this.#isNew(hash)) this.#attempts.set(hash, isConclusive ? maxAttempts : (this.#attempts.get(hash) ?? 0) + 1)
    }
  }
}
