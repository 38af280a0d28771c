package dev.mosey.tools.json;

/**
 * A field of one of the API's records. The build generates the constants of {@link JobKey}, {@link
 * NodeKey}, {@link ExitKey} and {@link SlurmKey} from those records, so the compiler checks names
 * and types, and a tool needs no reflection at startup.
 *
 * @param <T> the type of the field in the record
 */
@SuppressWarnings("UnusedTypeParameter") // It selects the accessors of JsonValue that apply.
public record JsonKey<T>(String name) {}
