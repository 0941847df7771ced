/** The paths of a state machine's own files. A node stores them with its alarms (`Storage.keepAlarms`). */
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"

/** The name of the section that holds the paths. */
export const section = "stateFiles"

const decode = Schema.decodeUnknownOption(
  Schema.fromJsonString(Schema.Struct({ [section]: Schema.Array(Schema.String) }))
)

/**
 * Extracts the paths from the string that `keepAlarms` stored. Returns an empty list if the string is corrupt or comes
 * from an older version.
 */
export const pathsIn = (stored: string | undefined): ReadonlyArray<string> =>
  Option.match(decode(stored), { onNone: () => [], onSome: (sections) => sections[section] })
