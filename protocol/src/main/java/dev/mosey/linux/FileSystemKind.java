package dev.mosey.linux;

import java.util.List;

/** The one table of file system types, grouped by the properties on which Mosey depends. */
public enum FileSystemKind {
  /** A disk or memory of this machine. Unknown types count as local. */
  LOCAL(""),

  /** Storage that several machines mount from a server or a shared disk. */
  NETWORK(
      """
      acfs afs beegfs ceph cifs coda davfs gfs2 glusterfs gpfs lustre ncp ncpfs nfs nfs3 nfs4 ocfs2
      orangefs pvfs2 smb smb2 smb3 smbfs sshfs
      fuse.blobfuse fuse.blobfuse2 fuse.ceph fuse.ceph-fuse fuse.curlftpfs fuse.davfs fuse.davfs2
      fuse.gcsfuse fuse.glusterfs fuse.goofys fuse.juicefs fuse.mfs fuse.rclone fuse.s3fs
      fuse.smbnetfs fuse.sshfs
      """),

  /** A directory of a virtual machine's host, which other nodes are not expected to have. */
  SHARED_FOLDER("9p prl_fs vboxsf"),

  /** Served by a process whose storage may be anywhere. Includes all other {@code fuse.*} types. */
  USER_SPACE("fuse virtiofs"),

  /** An automounter's mount point, which mounts another file system on access. */
  AUTOMOUNT("autofs");

  private final List<String> types;

  FileSystemKind(String types) {
    this.types = types.isEmpty() ? List.of() : List.of(types.replace('\n', ' ').split(" "));
  }

  /** Classifies a type of the mount table, such as {@code nfs4}. */
  public static FileSystemKind of(String type) {
    for (FileSystemKind kind : values()) {
      if (kind.types.contains(type)) {
        return kind;
      }
    }
    return type.startsWith("fuse.") ? USER_SPACE : LOCAL;
  }

  /** Classifies the {@code f_type} of statfs(2), which is the same for all users of FUSE. */
  public static FileSystemKind ofMagic(int magic) {
    return switch (magic) {
      case 0x61636673, // ACFS
          0x5346414f, // OpenAFS
          0x6b414653, // kAFS
          0x19830326, // BeeGFS
          0x00c36400, // Ceph
          0xff534d42, // CIFS
          0x73757245, // Coda
          0x01161970, // GFS2
          0x47504653, // GPFS
          0x0bd00bd0, // Lustre
          0x564c, // NCP
          0x6969, // NFS
          0x7461636f, // OCFS2
          0x20030528, // OrangeFS
          0x517b, // SMB
          0xfe534d42 // SMB2
          ->
          NETWORK;
      case 0x01021997, 0x7c7c6673, 0x786f4256 -> SHARED_FOLDER; // 9P, Parallels, VirtualBox
      case 0x65735546 -> USER_SPACE;
      case 0x0187 -> AUTOMOUNT;
      default -> LOCAL;
    };
  }

  /** True if an access may wait indefinitely for a server or a process. */
  public boolean mayStall() {
    return this != LOCAL;
  }

  /** True if other machines may see and change the same files, which inotify does not report. */
  public boolean mayBeShared() {
    return this != LOCAL && this != AUTOMOUNT;
  }

  /** True if locking and fsync are known to be too weak for a node's data directory. */
  public boolean hasWeakLockingOrSync() {
    return this == NETWORK || this == SHARED_FOLDER;
  }

  List<String> types() {
    return types;
  }
}
