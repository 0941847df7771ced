/** The paths of a state machine's own files, which a node records in the string that `Storage.keepAlarms` stores. */
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"

/** The name of the section that holds the paths. */
export const section = "stateFiles"

const decode = Schema.decodeUnknownOption(
  Schema.fromJsonString(Schema.Struct({ [section]: Schema.Array(Schema.String) }))
)

/** Returns the paths in a stored string, or none if the string is corrupt or was written only by older versions. */
export const pathsIn = (stored: string | undefined): ReadonlyArray<string> =>
  Option.match(decode(stored), { onNone: () => [], onSome: (sections) => sections[section] })
