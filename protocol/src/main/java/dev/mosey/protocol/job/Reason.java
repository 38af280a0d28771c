package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonCreator;
import java.util.Objects;

/**
 * A cause together with its explanation.
 *
 * @param cause the code for programs
 * @param text one line for people; the wording may change between versions
 */
public record Reason(Cause cause, String text) {
  /** Rejects null components. */
  public Reason {
    Objects.requireNonNull(cause, "cause");
    Objects.requireNonNull(text, "text");
  }

  /**
   * Returns the reason for a stored or received pair of fields, or null if the text is null.
   *
   * @param cause null if an older version wrote the text
   */
  public static Reason of(Cause cause, String text) {
    return text == null ? null : new Reason(Cause.resolve(cause, text), text);
  }

  /** Returns the reason for a text that an older version wrote without a code. */
  @JsonCreator(mode = JsonCreator.Mode.DELEGATING)
  public static Reason ofLegacyText(String text) {
    return of(/* cause= */ null, text);
  }

  /** Returns the code of a reason, or null for null. */
  public static Cause causeOf(Reason reason) {
    return reason == null ? null : reason.cause;
  }

  /** Returns the text of a reason, or null for null. */
  public static String textOf(Reason reason) {
    return reason == null ? null : reason.text;
  }

  /** Returns the same cause with a remark after a semicolon. */
  public Reason withRemark(String remark) {
    return new Reason(cause, text + "; " + remark);
  }
}
