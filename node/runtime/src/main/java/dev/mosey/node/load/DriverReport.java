package dev.mosey.node.load;

import dev.mosey.policy.host.GpuReading;
import java.util.Map;

/**
 * A GPU driver's answer.
 *
 * @param readings the working GPUs, by UUID
 * @param error why any other GPU is missing; null if the driver may simply not list it
 */
record DriverReport(Map<String, GpuReading> readings, String error) {}
