package dev.mosey.policy.software;

import dev.mosey.policy.files.ExportRules;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Decides which files come from the home's snapshot, and which stay the host's own. */
public final class SnapshotRules {
  /** On most systems these are links into {@code /usr}. */
  public static final List<String> TOP_LEVEL = List.of("/bin", "/lib", "/lib32", "/lib64", "/sbin");

  /** These files describe a machine and its accounts. */
  public static final List<String> HOST_FILES =
      List.of(
          "/etc/group",
          "/etc/hostname",
          "/etc/hosts",
          "/etc/machine-id",
          "/etc/passwd",
          "/etc/resolv.conf");

  /** The files of NVIDIA's driver other than libraries. */
  public static final List<String> DRIVER_FILES =
      List.of(
          "/usr/bin/nvidia-smi",
          "/usr/bin/nvidia-cuda-mps-control",
          "/usr/bin/nvidia-cuda-mps-server",
          "/etc/OpenCL/vendors/nvidia.icd",
          "/usr/share/glvnd/egl_vendor.d/10_nvidia.json",
          "/usr/share/nvidia/nvoptix.bin",
          "/usr/share/vulkan/icd.d/nvidia_icd.json",
          "/usr/share/vulkan/icd.d/nvidia_icd.x86_64.json",
          "/usr/share/vulkan/implicit_layer.d/nvidia_layers.json");

  /** These must match the kernel module. Libraries such as libGLX may need the host's glibc. */
  private static final Pattern DRIVER_LIBRARY =
      Pattern.compile(
          "lib(cuda|cudadebugger|nvcuvid|nvoptix|dxcore|nvidia-[\\w-]+|\\w+_nvidia)\\.so[.\\d]*");

  private static final List<String> LAUNCHERS =
      List.of("/snap", "/var/lib/snapd", "/var/lib/flatpak", "/usr/bin/snap", "/usr/bin/flatpak");
  private static final List<String> MACHINE_TREES =
      List.of("/dev", "/proc", "/run", "/sys", "/tmp");
  private static final int SETUID_OR_SETGID = 06000;

  private SnapshotRules() {}

  /** True for the id of a snapshot. */
  public static boolean isId(String text) {
    return text.matches("[0-9a-f]{16}");
  }

  /** True if a snapshot may cover this path. */
  public static boolean isValidRoot(String path) {
    return path.matches("(/[^/\\x00]+)+")
        && !path.matches(".*/\\.\\.?(/.*)?")
        && !ExportRules.isWithinAny(path, MACHINE_TREES)
        && !List.of("/home", "/var", "/var/lib").contains(path);
  }

  /**
   * Returns the permissions, from 0 to 7, that nobody is denied. Linux applies only the first class
   * that matches a user, so the group bits or an ACL entry can deny what others may do.
   *
   * @param aclPermissions the permissions of each entry of the file's access ACL
   */
  public static int commonAccess(int mode, int... aclPermissions) {
    return IntStream.of(aclPermissions)
        .reduce(mode & (mode >> 3) & (mode >> 6) & 07, (common, entry) -> common & entry);
  }

  /**
   * True if this {@link #commonAccess} allows reading a file, or listing and entering a directory.
   */
  public static boolean isPublic(int access, boolean isDirectory) {
    int needed = isDirectory ? 05 : 04;
    return (access & needed) == needed;
  }

  /**
   * Returns the mode of a copy, which grants no privileges and which only the daemon can change.
   */
  public static int modeOfCopy(int mode) {
    return (mode & 0755) | 0444;
  }

  /** True for a file that queries of a package database rewrite, although no software changes. */
  public static boolean changesWhenRead(String path, long size) {
    return path.endsWith("/rpmdb.sqlite-shm") || (size == 0 && path.endsWith("/rpmdb.sqlite-wal"));
  }

  /** True for the file name of a library that belongs to the GPU driver. */
  public static boolean isDriverLibrary(String name) {
    return name.startsWith("lib") && DRIVER_LIBRARY.matcher(name).matches();
  }

  /** True for a file of the installed GPU driver, but not for the stubs of a CUDA toolkit. */
  public static boolean belongsToDriver(String path) {
    return DRIVER_FILES.contains(path)
        || (path.startsWith("/usr/lib")
            && isDriverLibrary(path.substring(path.lastIndexOf('/') + 1))
            && !path.contains("/stubs/"));
  }

  /** Returns why an installed program does not work in a snapshot, or null. */
  public static @Nullable String programObstacle(
      String path, String realPath, int mode, boolean isPublic) {
    if (ExportRules.isWithinAny(path, LAUNCHERS) || ExportRules.isWithinAny(realPath, LAUNCHERS)) {
      return path + " needs the machine's snap or Flatpak installation";
    }
    if ((mode & SETUID_OR_SETGID) != 0) {
      return path + " is setuid or setgid";
    }
    return isPublic ? null : path + " is not readable and executable for all users";
  }
}
