package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.util.List;

/**
 * The file staging settings of a command that runs in a private directory on its host. Input files
 * are copied in and result files are copied back, so no shared directory is needed.
 *
 * @param in the archive to extract before the task starts, or null
 * @param out the patterns of the result files, relative to the directory; {@code *} matches within
 *     a name and {@code **} across directories
 * @param required true to fail the task if a pattern matches nothing; null means false
 * @param collected true if the client will fetch the results when the home lacks the job's
 *     directory, which otherwise fails the task; null means false
 */
@JsonInclude(JsonInclude.Include.NON_EMPTY)
public record Staging(Blob in, List<String> out, Boolean required, Boolean collected) {
  /** An absent list becomes an empty one. */
  public Staging {
    out = out == null ? List.of() : List.copyOf(out);
  }

  /** Creates settings under which missing result files are not an error. */
  public Staging(Blob in, List<String> out) {
    this(in, out, /* required= */ null, /* collected= */ null);
  }
}
