export default function Login() {
  return <form method="post" action="/write"><input name="user" /></form>;
}
