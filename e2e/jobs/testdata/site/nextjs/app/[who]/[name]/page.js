import { notFound } from "next/navigation";
import { texts } from "../../../state";

// Each page is rendered at its first view, and kept until a write.
export const generateStaticParams = () => [];

export default async function Page({ params }) {
  const { who, name } = await params;
  return (
    <main>
      <p>{texts.get(name) ?? notFound()}</p>
      {who !== "anybody" && <form method="post" action={`/write?page=${name}`}><b id="user">{who}</b><input name="text" /></form>}
    </main>
  );
}
