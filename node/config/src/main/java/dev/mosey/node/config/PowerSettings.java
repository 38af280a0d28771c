package dev.mosey.node.config;

import java.time.Duration;
import org.jspecify.annotations.NullMarked;

/**
 * The settings under {@code mosd.power}.
 *
 * @param suspendAfter zero if the node never suspends its machine
 */
@NullMarked
public record PowerSettings(
    boolean keepsAwake,
    boolean wakesOnLan,
    Duration suspendAfter,
    Duration wakeAfter,
    Duration wakeTimeout) {
  private static final Duration SUSPEND_AFTER_DEFAULT = Duration.ofMinutes(10);

  public static PowerSettings read(ConfigSection power) {
    boolean wakesOnLan = power.flag("wake-on-lan");
    Duration automatic = wakesOnLan ? SUSPEND_AFTER_DEFAULT : Duration.ZERO;
    return new PowerSettings(
        power.flag("keep-awake"),
        wakesOnLan,
        power.isAuto("suspend-after") ? automatic : power.duration("suspend-after"),
        power.duration("wake-after"),
        power.duration("wake-timeout"));
  }
}
