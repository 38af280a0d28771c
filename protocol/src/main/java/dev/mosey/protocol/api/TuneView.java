package dev.mosey.protocol.api;

/**
 * One tune, that is, a cluster-wide balancer setting.
 *
 * @param name the name used in {@code tune --set NAME=VALUE}
 * @param value the current value
 * @param unit the unit of the value
 * @param defaultValue the value if the tune is not set
 * @param range a description of the allowed values
 * @param meaning a description of the tune's effect
 */
public record TuneView(
    String name, String value, String unit, String defaultValue, String range, String meaning) {}
