/** The exit code of a service's declared error. */
import { Failure } from "../terminal/failure.ts"

/** A subclass, because `Failure` is a public type whose `code` is 1 or 2. */
export class DeclaredError extends Failure {
  readonly exitCode = 3

  constructor(name: string) {
    super({ code: 2, sentence: `Nothing was changed: ${name} failed with a declared error` })
  }
}
