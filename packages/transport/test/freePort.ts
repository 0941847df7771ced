import { Effect } from "effect"
import { freePorts } from "../../../test/fixtures/freePorts.ts"

/** A free port that the operating system does not assign to outgoing connections. */
export const freePort = Effect.map(freePorts(1), ([port = 0]) => port)
